"""FrontRow's pure logic: no Trio, no I/O, no clock, no randomness."""
