/// End-to-end tests of authentication, authorization, TLS and the access log.
///
/// Not null-marked, because the tests assert directly on nullable values from the SDK.
package io.elanus.it.security;
