/// The public API for running the server inside a Java application.
///
/// Applications use [Elanus]; JUnit tests can use [ElanusExtension]. Both are accessed with
/// ordinary Milvus clients. See docs/guides/embedding-in-java.md.
///
/// An embedded server has the same durability and data directory format as `elanus standalone`. It
/// installs no shutdown hook: the application closes it.
@NullMarked
package io.elanus.server.embedded;

import org.jspecify.annotations.NullMarked;
