"""What visitors may play with. All of it runs in sandboxes, apart from the gateway that does real work."""
