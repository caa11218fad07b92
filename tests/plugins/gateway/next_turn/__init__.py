"""A provider gets back what it gave. The SDKs of the clients assemble each answer, and send it back."""
