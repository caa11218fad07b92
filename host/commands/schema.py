"""`quartet schema`: the JSON Schema of config.toml, or every key of it as a page."""

from argparse import Namespace

from host.commands import Exit
from host.commands.options import settings_from
from host.commands.terminal import Terminal
from host.config.loading import json_schema
from host.config.tables import markdown
from host.loader.inventory import take_inventory


def run(arguments: Namespace, terminal: Terminal) -> int:
    settings, _ = settings_from(arguments)
    inventory = take_inventory(settings, safe_mode=arguments.safe_mode)
    if arguments.markdown:
        terminal.line(markdown(inventory.models))
    else:
        terminal.json(json_schema(inventory.models))
    terminal.problems([str(error) for error in inventory.errors.values()])
    return Exit.PLUGIN if inventory.errors else Exit.OK
