package io.elanus.engine.segment.growing;

import io.elanus.base.id.FieldId;
import java.util.Map;

/// An index that the collection defines on `field`, with its effective build parameters.
public record IndexDefinition(FieldId field, Map<String, String> params) {}
