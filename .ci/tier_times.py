"""Prints the slowest test classes and the time of each test tier from the timestamped Maven log of .ci/run.

Exits with status 1 if a test failed or was skipped, or if a tier ran no tests.

Modules are built in parallel, so each interval is divided evenly among the goals that ran in it. The last total is
measured; the others estimate how long their command would take on its own.
"""
import re
import sys
from collections import Counter

BUILD, UNIT, STANDALONE, FULL = "compilation and gates", "mvn test", "mvn verify", "mvn verify -Pfull"
TIER_OF_EXECUTION = {"default-test": UNIT, "standalone": STANDALONE, "assemble": STANDALONE, "full": FULL}
LINE = re.compile(r"(\d+) \[([^\]]+)\] \[[A-Z]+\] (.*)")
GOAL = re.compile(r"--- \S+:(\S+) \((\S+)\) @ ")
CLASS = re.compile(r"Time elapsed: ([\d.]+) s.* -- in (\S+)")
TOTAL = re.compile(r"Tests run: (\d+), Failures: (\d+), Errors: (\d+), Skipped: (\d+)$")


def main(log):
    seconds, tests, tier_of_thread = Counter(), Counter(), {}
    previous_ms = failed = skipped = 0
    for now_ms, thread, message in LINE.findall(log):
        running = list(tier_of_thread.values()) or [BUILD]
        for tier in running:
            seconds[tier] += (int(now_ms) - previous_ms) / 1000 / len(running)
        previous_ms = int(now_ms)
        if goal := GOAL.match(message):
            if goal[1] == "verify":  # A module's last goal; it takes no time.
                tier_of_thread.pop(thread, None)
            else:
                tier_of_thread[thread] = TIER_OF_EXECUTION.get(goal[2], BUILD)
        elif total := TOTAL.match(message):
            tests[tier_of_thread.get(thread)] += int(total[1])
            failed += int(total[2]) + int(total[3])
            skipped += int(total[4])
    for elapsed, name in sorted(((float(elapsed), name) for elapsed, name in CLASS.findall(log)), reverse=True)[:20]:
        print(f"{elapsed:5.0f} s {name}")
    cumulative = 0
    for tier in (BUILD, UNIT, STANDALONE, FULL):
        cumulative += seconds[tier]
        print(f"{tier:22} adds {tests[tier]:5} tests and {seconds[tier]:5.0f} s: {cumulative / 60:4.1f} min")
    print(f"{sum(tests.values()) - failed - skipped} passed, {failed} failed, {skipped} skipped")
    return 0 if not failed and not skipped and all(tests[tier] for tier in (UNIT, STANDALONE, FULL)) else 1


if __name__ == "__main__":
    with open(sys.argv[1], errors="replace") as file:
        sys.exit(main(file.read()))
