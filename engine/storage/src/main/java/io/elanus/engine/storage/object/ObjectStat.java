package io.elanus.engine.storage.object;

/// The key and size of an object, as returned by [ObjectStore#list].
public record ObjectStat(String key, long sizeBytes) {}
