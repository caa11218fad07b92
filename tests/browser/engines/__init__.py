"""The pages in WebKit and Firefox, through Selenium: `make test-engines`."""
