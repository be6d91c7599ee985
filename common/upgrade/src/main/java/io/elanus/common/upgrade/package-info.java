/// Converts the data of cluster versions 1 to 6, so that no other module knows their formats. See
/// docs/internals/format/conversion.md.
///
/// | Data | Entry point | When |
/// | --- | --- | --- |
/// | Data directory | [Conversion] | At the start, in place |
/// | Stores of a cluster | [ClusterConversion] | At the start of a coordinator, in place |
/// | WAL records | [OldMessages] | When they are read |
/// | Backups | [OldRecords#backupManifest], [ConvertingStore] | When they are read |
/// | Exported snapshots | [OldSnapshots] | When they are restored |
///
/// The formats on both sides are spelled out here instead of being taken from their codecs, which
/// may change: the result always has the layouts of cluster version 7.
@NullMarked
package io.elanus.common.upgrade;

import org.jspecify.annotations.NullMarked;
