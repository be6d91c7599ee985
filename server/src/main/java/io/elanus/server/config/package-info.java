/// Loading and validation of server settings.
///
/// [ConfigFile] reads YAML, [NodeSettings] binds the result to each component's configuration
/// record, and [SettingsPage] generates the reference documentation from the same records.
///
/// Settings are validated once at startup and are immutable afterwards. A Milvus setting that
/// enables an unsupported security feature fails startup instead of being ignored.
@NullMarked
package io.elanus.server.config;

import org.jspecify.annotations.NullMarked;
