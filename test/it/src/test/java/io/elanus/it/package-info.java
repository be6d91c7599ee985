/// End-to-end feature tests that drive a complete server through the Java SDK, gRPC and REST.
///
/// Not null-marked, because the tests assert directly on nullable values from the SDK.
package io.elanus.it;
