"""Command line options and output shared by the scripts."""
import argparse
import json
import sys
from pathlib import Path

from harness import CallFailed, Failure


def new_parser(description):
    return argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)


def workspace_parser(description):
    """Returns a parser with the options of every script that runs servers in a Workspace."""
    parser = new_parser(description)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting for all servers")
    parser.add_argument("--keep", action="store_true", help="keep the data and the logs even on success")
    return parser


def server_parser(description):
    """Returns a parser with the options of every driver that measures an already running server."""
    parser = new_parser(description)
    parser.add_argument("--uri", default="http://127.0.0.1:19530")
    parser.add_argument("--pid", type=int, required=True, help="server process; its descendants are counted too")
    parser.add_argument("--data", type=Path, required=True, help="directory written by make_data.py")
    return parser


def report(measurement, **figures):
    """Prints one measurement as a line of JSON."""
    rounded = {name: round(value, 4) if isinstance(value, float) else value for name, value in figures.items()}
    json.dump({"measurement": measurement, **rounded}, sys.stdout)
    print(flush=True)


def run_script(main):
    """Calls `main`, and reports a failure of the system under test without a stack trace."""
    try:
        main()
    except (Failure, CallFailed) as failure:
        sys.exit(f"FAILED: {failure}")
