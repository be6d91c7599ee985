"""The `elanus` command."""
import os
import sys

from . import _environment, _launcher


def main():
    launcher = _launcher()
    os.execve(launcher, [launcher, *sys.argv[1:]], _environment())


if __name__ == "__main__":
    main()
