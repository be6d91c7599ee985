/// End-to-end tests of replication between embedded servers.
///
/// Not null-marked, because the tests assert directly on nullable values from the SDK.
package io.elanus.it.replication;
