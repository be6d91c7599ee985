package io.elanus.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/// Models of a few hundred bytes, which know the words `a`, `b` and `c`; `tiny_models.py` makes
/// them. `embedder` gives their tokens the vectors (3, 0), (0, 4) and (1, 1), any other (0, 0);
/// `reranker` multiplies how often `a` is in the query and in the text.
///
/// Thread-safe: stateless.
public final class TinyModels {
  private TinyModels() {}

  /// Puts the files of a model into a new folder of its name.
  public static Path copy(String name, Path directory) throws IOException {
    Path target = Files.createDirectories(directory.resolve(name));
    for (String file : new String[] {"model.onnx", "tokenizer.json"}) {
      try (InputStream in = TinyModels.class.getResourceAsStream("models/" + name + "/" + file)) {
        Files.copy(Objects.requireNonNull(in), target.resolve(file));
      }
    }
    return target;
  }
}
