package io.elanus.common.upgrade;

import java.util.List;
import java.util.Map;

/// The changes that complete a conversion, in addition to the staged objects. Applying them again
/// has no further effect, so the plan serves as a redo log. Persisted as JSON.
///
/// @param identity the new identity of all stores
/// @param puts the new metadata entries
/// @param deletes the keys of obsolete metadata entries
/// @param obsoleteObjects the keys of objects that nothing refers to afterwards
record Plan(
    OldIdentity identity,
    Map<String, byte[]> puts,
    List<String> deletes,
    List<String> obsoleteObjects) {}
