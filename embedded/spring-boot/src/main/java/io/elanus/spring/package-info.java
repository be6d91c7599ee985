/// Spring Boot auto-configuration of an embedded server.
///
/// [ElanusAutoConfiguration] starts the server that [ElanusProperties] describes, and
/// [ElanusVectorStoreAutoConfiguration] connects Spring AI to it. See
/// docs/guides/embedding-in-java.md.
@NullMarked
package io.elanus.spring;

import org.jspecify.annotations.NullMarked;
