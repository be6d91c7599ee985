/// Runs a server as a child process, with its own Java runtime, for applications on Java 17 or
/// later.
///
/// [ElanusProcess] starts one. [ElanusProcessExtension] does so for JUnit, and
/// [ElanusProcessAutoConfiguration] for Spring Boot. See docs/guides/install.md.
@NullMarked
package io.elanus.process;

import org.jspecify.annotations.NullMarked;
