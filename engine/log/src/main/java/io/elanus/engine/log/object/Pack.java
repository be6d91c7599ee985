package io.elanus.engine.log.object;

/// One object with a copy of the acknowledged objects from `first` to `last`, both inclusive.
///
/// @param epoch that of the object `last`. The pack is valid if the manifest agrees, because an
///   epoch continues exactly one history of the log.
/// @param bytes the size of the pack
record Pack(long first, long last, long epoch, long bytes) {}
