"""The commands of the manual work as typed."""
