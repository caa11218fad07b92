"""Runs an operator's command in the loop of the test."""

from argparse import ArgumentParser

from host.api import Command


async def run(command: Command, *words: object, ctx: object = None) -> int:
    parser = ArgumentParser()
    command.arguments(parser)
    return await command.run(ctx, parser.parse_args([str(word) for word in words]))
