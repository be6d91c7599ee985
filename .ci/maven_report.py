"""Prints the slowest test classes, the failures and the totals of a Maven log.

Exits with status 1 if a test failed or was skipped, or if none ran.
"""
import re
import sys

CLASS = re.compile(r"Time elapsed: ([\d.]+) s.* -- in (\S+)")
FAILURE = re.compile(r"^.*<<< (?:FAILURE|ERROR)!\n(?:.*\n){0,12}", re.MULTILINE)
TOTAL = re.compile(r"Tests run: (\d+), Failures: (\d+), Errors: (\d+), Skipped: (\d+)$", re.MULTILINE)


def main(log):
    for elapsed, name in sorted(((float(elapsed), name) for elapsed, name in CLASS.findall(log)), reverse=True)[:20]:
        print(f"{elapsed:5.0f} s {name}")
    # Modules run in parallel, so a failed test can be far from the end of the log.
    for failure in FAILURE.findall(log)[:20]:
        print(failure[:3000])
    totals = TOTAL.findall(log)
    run, failures, errors, skipped = (sum(int(total[column]) for total in totals) for column in range(4))
    passed = run - failures - errors - skipped
    print(f"{passed} passed, {failures + errors} failed, {skipped} skipped")
    return 0 if 0 < passed == run else 1


if __name__ == "__main__":
    with open(sys.argv[1], errors="replace") as file:
        sys.exit(main(file.read()))
