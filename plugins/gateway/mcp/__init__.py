"""`/mcp`, which offers the tools of several MCP servers at one address.

`McpEndpoint` serves the clients, limits each key to its tools, and writes the calls to the request log. MCP's SDK is an
optional dependency, so the gateway imports this package only when tool servers are configured.
"""
