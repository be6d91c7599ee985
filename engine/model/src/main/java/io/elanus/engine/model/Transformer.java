package io.elanus.engine.model;

import ai.djl.huggingface.tokenizers.Encoding;
import ai.djl.huggingface.tokenizers.HuggingFaceTokenizer;
import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.OrtSession.SessionOptions;
import io.elanus.base.error.DbException;
import java.io.IOException;
import java.nio.FloatBuffer;
import java.nio.LongBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;

/// A loaded ONNX model with its tokenizer. Inference is batched and runs entirely on the calling
/// thread.
///
/// Thread-safe. Its native memory is freed only when its process ends.
final class Transformer {
  /// The outputs that hold embeddings, in order of preference. Some exports include the pooled
  /// vector.
  private static final List<String> EMBEDDINGS =
      List.of("sentence_embedding", "last_hidden_state", "token_embeddings");

  private static final Set<String> INPUTS = Set.of("input_ids", "attention_mask", "token_type_ids");

  /// Longer than a word, whose tokens depend on all its characters.
  private static final int MARGIN_CHARS = 512;

  /// More padding costs more CPU time than a separate run of the model.
  private static final int MAX_PADDING_TOKENS = 4;

  /// The configuration of a model, as [ModelDirectory] has read it.
  record Options(Pooling pooling, boolean normalizes, TextTruncator truncation) {}

  private final String name;
  private final Options options;
  private final OrtEnvironment environment;
  private final OrtSession session;
  private final HuggingFaceTokenizer tokenizer;
  private final List<String> outputs;

  private Transformer(
      String name, Options options, OrtSession session, HuggingFaceTokenizer tokenizer) {
    this.name = name;
    this.options = options;
    this.environment = OrtEnvironment.getEnvironment();
    this.session = session;
    this.tokenizer = tokenizer;
    this.outputs = List.copyOf(session.getOutputNames());
  }

  /// Loads a model. Throws PARAMETER_INVALID if its files are corrupt or it needs inputs other than
  /// tokens.
  static Transformer load(String name, Path onnx, Path tokenizerFile, Options options) {
    HuggingFaceTokenizer tokenizer = tokenizer(name, tokenizerFile, options.truncation.maxTokens());
    try (SessionOptions settings = new SessionOptions()) {
      settings.setIntraOpNumThreads(1); // Use only the calling thread.
      settings.setInterOpNumThreads(1);
      // An arena grows in powers of two and never shrinks, so an idle model would keep its peak.
      settings.setCPUArenaAllocator(false);
      settings.setMemoryPatternOptimization(false);
      OrtSession session = OrtEnvironment.getEnvironment().createSession(onnx.toString(), settings);
      Set<String> inputs = session.getInputNames();
      if (!INPUTS.containsAll(inputs)) {
        throw DbException.invalid("model [%s] has unsupported inputs: %s".formatted(name, inputs));
      }
      return new Transformer(name, options, session, tokenizer);
    } catch (OrtException e) {
      throw DbException.invalid("model [" + name + "] can't be loaded: " + e.getMessage())
          .causedBy(e);
    }
  }

  private static HuggingFaceTokenizer tokenizer(String name, Path file, int maxTokens) {
    try {
      return HuggingFaceTokenizer.builder()
          .optTokenizerPath(file)
          .optTruncation(true)
          .optMaxLength(maxTokens)
          .optPadding(false)
          .build();
    } catch (IOException | RuntimeException e) { // The native code throws plain RuntimeExceptions.
      throw DbException.invalid(
              "tokenizer of model [" + name + "] can't be loaded: " + e.getMessage())
          .causedBy(e);
    }
  }

  /// Returns one embedding per text. An output of shape `[batch, tokens, dim]` is pooled; one of
  /// shape `[batch, dim]` is used as it is.
  List<float[]> embed(List<String> texts) {
    return run(
        texts,
        this::encode,
        EMBEDDINGS.stream().filter(outputs::contains).findFirst().orElse(outputs.getFirst()),
        (values, shape, row, tokens) -> {
          float[] vector = new float[(int) shape[shape.length - 1]];
          if (shape.length == 3) {
            options.pooling.pool(values, row * (int) shape[1] * vector.length, tokens, vector);
          } else {
            values.get(row * vector.length, vector);
          }
          return options.normalizes ? normalize(vector) : vector;
        });
  }

  private Encoding encode(String text) {
    return tokenizer.encode(text, /* addSpecialTokens= */ true, /* withOverflowingTokens= */ false);
  }

  private static float[] normalize(float[] vector) {
    double square = 0;
    for (float value : vector) {
      square += (double) value * value;
    }
    // The lower bound avoids dividing a zero vector by zero.
    float norm = (float) Math.max(Math.sqrt(square), 1e-12);
    for (int i = 0; i < vector.length; i++) {
      vector[i] /= norm;
    }
    return vector;
  }

  /// Returns the relevance of each text to `query`: the sigmoid of the cross-encoder's logit, as a
  /// vector of dimension 1.
  List<float[]> scores(String wholeQuery, List<String> texts) {
    String query = withoutOverflow(wholeQuery);
    return run(
        texts,
        text ->
            tokenizer.encode(
                query, text, /* addSpecialTokens= */ true, /* withOverflowingTokens= */ false),
        outputs.getFirst(),
        (values, shape, row, _) -> {
          if (shape.length != 2 || shape[1] != 1) {
            throw DbException.invalid(
                "model [" + name + "] is not a reranker: it does not output one score per text");
          }
          return new float[] {(float) (1 / (1 + Math.exp(-values.get(row))))};
        });
  }

  /// Removes most of what lies beyond the token limit. For a pair, the tokenizer builds every
  /// combination of the overflowing parts of both texts, only to discard them.
  private String withoutOverflow(String text) {
    int maxTokens = options.truncation.maxTokens();
    int tooShort = 0;
    int enough = text.length();
    while (enough - tooShort > MARGIN_CHARS) {
      int length = (tooShort + enough) >>> 1;
      if (encode(keep(text, length)).getIds().length < maxTokens) {
        tooShort = length;
      } else {
        enough = length;
      }
    }
    return keep(text, enough + MARGIN_CHARS);
  }

  private String keep(String text, int chars) {
    int count = Math.min(text.codePointCount(0, text.length()), chars);
    return options.truncation.keepsEnd()
        ? text.substring(text.offsetByCodePoints(text.length(), -count))
        : text.substring(0, text.offsetByCodePoints(0, count));
  }

  /// A tokenized input and its index in the request.
  private record Text(int index, Encoding tokens) {
    int length() {
      return Math.max(1, tokens.getIds().length);
    }
  }

  /// Extracts the result for one input from the output tensor.
  private interface Reader<T> {
    T read(FloatBuffer values, long[] shape, int row, int tokens);
  }

  /// Batches inputs of similar length to minimize padding.
  private <T> List<T> run(
      List<String> texts, Function<String, Encoding> encoder, String output, Reader<T> reader) {
    try {
      List<Text> encoded = new ArrayList<>();
      for (String text : texts) {
        encoded.add(new Text(encoded.size(), encoder.apply(text)));
      }
      encoded.sort(Comparator.comparingInt(Text::length));
      Map<Integer, T> results = new TreeMap<>();
      int from = 0;
      while (from < encoded.size()) {
        int to = from + 1;
        while (to < encoded.size()
            && (to + 1 - from) * encoded.get(to).length() <= ModelDirectory.MAX_TOKENS
            && encoded.get(to).length() - encoded.get(from).length() <= MAX_PADDING_TOKENS) {
          to++;
        }
        runBatch(encoded.subList(from, to), output, reader, results);
        from = to;
      }
      return List.copyOf(results.values());
    } catch (OrtException e) {
      throw new IllegalStateException(e.getMessage(), e);
    }
  }

  /// Runs inputs that are sorted by length, padded to the last one, and stores each result under
  /// the input's index in the request.
  private <T> void runBatch(
      List<Text> texts, String output, Reader<T> reader, Map<Integer, T> results)
      throws OrtException {
    int length = texts.getLast().length();
    long[] shape = {texts.size(), length};
    long[] ids = new long[texts.size() * length];
    long[] types = new long[ids.length];
    long[] mask = new long[ids.length];
    for (int i = 0; i < texts.size(); i++) {
      Encoding tokens = texts.get(i).tokens();
      System.arraycopy(tokens.getIds(), 0, ids, i * length, tokens.getIds().length);
      System.arraycopy(tokens.getTypeIds(), 0, types, i * length, tokens.getIds().length);
      Arrays.fill(mask, i * length, i * length + tokens.getIds().length, 1);
    }
    try (OnnxTensor idTensor = OnnxTensor.createTensor(environment, LongBuffer.wrap(ids), shape);
        OnnxTensor maskTensor = OnnxTensor.createTensor(environment, LongBuffer.wrap(mask), shape);
        OnnxTensor typeTensor =
            OnnxTensor.createTensor(environment, LongBuffer.wrap(types), shape)) {
      Map<String, OnnxTensor> inputs =
          new TreeMap<>(
              Map.of(
                  "input_ids", idTensor,
                  "attention_mask", maskTensor,
                  "token_type_ids", typeTensor));
      inputs.keySet().retainAll(session.getInputNames());
      try (OrtSession.Result result = session.run(inputs, Set.of(output))) {
        OnnxTensor tensor = (OnnxTensor) result.get(0);
        long[] dimensions = tensor.getInfo().getShape();
        checkShape(dimensions, texts.size(), length);
        FloatBuffer values = tensor.getFloatBuffer();
        for (int i = 0; i < texts.size(); i++) {
          Text text = texts.get(i);
          results.put(text.index(), reader.read(values, dimensions, i, text.length()));
        }
      }
    }
  }

  private void checkShape(long[] shape, int texts, int tokens) {
    boolean isValid =
        (shape.length == 2 || (shape.length == 3 && shape[1] >= tokens))
            && shape[0] == texts
            && shape[shape.length - 1] <= ModelDirectory.MAX_DIMENSION;
    if (!isValid) {
      throw DbException.invalid(
          "model [%s] has an output of shape %s; expected [texts, tokens, dim] or [texts, dim] with dim up to %d"
              .formatted(name, Arrays.toString(shape), ModelDirectory.MAX_DIMENSION));
    }
  }
}
