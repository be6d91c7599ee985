package io.elanus.cli;

import io.elanus.base.schema.ModelId;
import java.util.Optional;
import java.util.stream.Stream;

/// The embedding models that `elanus import` chooses from.
public enum DefaultModel {
  ENGLISH("Xenova/all-MiniLM-L6-v2", 87, 0.03),
  MULTILINGUAL(ModelId.MULTILINGUAL, 122, 0.02);

  public final String modelName;

  /// The size of the download, which a hub reports only file by file.
  final int sizeMb;

  /// The weight of a passage's BM25 score beside the model's cosine.
  final double keywordWeight;

  DefaultModel(String modelName, int sizeMb, double keywordWeight) {
    this.modelName = modelName;
    this.sizeMb = sizeMb;
    this.keywordWeight = keywordWeight;
  }

  static Optional<DefaultModel> named(String name) {
    return Stream.of(values()).filter(model -> model.modelName.equals(name)).findFirst();
  }
}
