package io.elanus.engine.text.morph;

import io.elanus.engine.text.token.Token;

/// A token with its part-of-speech tag. Japanese tag levels are joined by commas (`助詞,格助詞`), and
/// the tags of an inflected Korean form by plus signs (`VV+EP`).
record Morpheme(Token token, String tag) {}
