"""Every form of the site after Back, in a browser with and without its back/forward cache."""
