"""A simulated payment provider. It moves no money and can fail on request."""
