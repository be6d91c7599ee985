/// Output for people and scripts: tables, JSON and progress bars.
@NullMarked
package io.elanus.cli.terminal;

import org.jspecify.annotations.NullMarked;
