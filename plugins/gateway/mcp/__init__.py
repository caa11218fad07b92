"""`/mcp`: the tools of several MCP servers at one address."""
