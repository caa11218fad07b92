"""Asks of each setting whether it has an effect, and whether each name in it refers to something.

`check-config`, the start, a reload and `doctor` all call `step.review`, after the models have checked the values.
It collects `Remark`s about the host's sections, and those of each plugin's `PluginInfo.review`. A remark refuses the
configuration only where going on would cost money, data or access.

A review must not start a server, open a connection or write to the data folder.
"""
