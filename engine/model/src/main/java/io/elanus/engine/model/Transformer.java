package io.elanus.engine.model;

import ai.djl.huggingface.tokenizers.Encoding;
import ai.djl.huggingface.tokenizers.HuggingFaceTokenizer;
import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.OrtSession.SessionOptions;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.nio.FloatBuffer;
import java.nio.LongBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Function;

/// A loaded ONNX model with its tokenizer. Inference is batched and runs entirely on the calling
/// thread.
///
/// Thread-safe. Closing waits for running calls.
final class Transformer implements AutoCloseable {
  /// The outputs that hold embeddings, in order of preference. Some exports include the pooled
  /// vector.
  private static final List<String> EMBEDDINGS =
      List.of("sentence_embedding", "last_hidden_state", "token_embeddings");

  private static final Set<String> INPUTS = Set.of("input_ids", "attention_mask", "token_type_ids");

  private final String name;
  private final ModelDirectory files;
  private final OrtEnvironment environment;
  private final OrtSession session;
  private final HuggingFaceTokenizer tokenizer;
  private final List<String> outputs;

  /// Inference holds the read lock and [#close] the write lock, so native memory is never freed in
  /// use.
  private final ReadWriteLock lock = new ReentrantReadWriteLock();

  private boolean isClosed;

  private Transformer(
      String name, ModelDirectory files, OrtSession session, HuggingFaceTokenizer tokenizer) {
    this.name = name;
    this.files = files;
    this.environment = OrtEnvironment.getEnvironment();
    this.session = session;
    this.tokenizer = tokenizer;
    this.outputs = List.copyOf(session.getOutputNames());
  }

  /// Loads a model. Throws PARAMETER_INVALID if its files are corrupt or it needs inputs other than
  /// tokens.
  static Transformer load(String name, ModelDirectory files) {
    HuggingFaceTokenizer tokenizer = tokenizer(name, files);
    try (SessionOptions options = new SessionOptions()) {
      options.setIntraOpNumThreads(1); // Use only the calling thread.
      options.setInterOpNumThreads(1);
      OrtSession session =
          OrtEnvironment.getEnvironment().createSession(files.onnx().toString(), options);
      Transformer model = new Transformer(name, files, session, tokenizer);
      Set<String> inputs = session.getInputNames();
      if (!INPUTS.containsAll(inputs)) {
        model.close();
        throw DbException.invalid("model [%s] has unsupported inputs: %s".formatted(name, inputs));
      }
      return model;
    } catch (OrtException e) {
      tokenizer.close();
      throw DbException.invalid("model [" + name + "] can't be loaded: " + e.getMessage())
          .causedBy(e);
    } catch (LinkageError e) {
      tokenizer.close();
      throw e;
    }
  }

  private static HuggingFaceTokenizer tokenizer(String name, ModelDirectory files) {
    try {
      HuggingFaceTokenizer.Builder builder =
          HuggingFaceTokenizer.builder()
              .optTokenizerPath(files.tokenizer())
              .optTruncation(true)
              .optMaxLength(files.maxTokens())
              .optPadding(false);
      return DjlTelemetry.disabledDuring(builder::build);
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
        text ->
            tokenizer.encode(
                text, /* addSpecialTokens= */ true, /* withOverflowingTokens= */ false),
        EMBEDDINGS.stream().filter(outputs::contains).findFirst().orElse(outputs.getFirst()),
        (values, shape, row, tokens) -> {
          float[] vector = new float[(int) shape[shape.length - 1]];
          if (shape.length == 3) {
            files.pooling().pool(values, row * (int) shape[1] * vector.length, tokens, vector);
          } else {
            values.get(row * vector.length, vector);
          }
          return files.normalizes() ? normalize(vector) : vector;
        });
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

  /// Returns the relevance of each text to `query`: the sigmoid of the cross-encoder's logit.
  List<Float> scores(String query, List<String> texts) {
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
          return (float) (1 / (1 + Math.exp(-values.get(row))));
        });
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
    lock.readLock().lock();
    try {
      if (isClosed) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE, "the server is shutting down");
      }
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
            && (to + 1 - from) * encoded.get(to).length() <= ModelDirectory.MAX_BATCH_TOKENS) {
          to++;
        }
        runBatch(encoded.subList(from, to), output, reader, results);
        from = to;
      }
      return List.copyOf(results.values());
    } catch (OrtException e) {
      throw DbException.withMessagePrefix(
              ErrorCode.FUNCTION_FAILED, "model [" + name + "] failed: " + e.getMessage())
          .causedBy(e);
    } finally {
      lock.readLock().unlock();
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
        FloatBuffer values = tensor.getFloatBuffer();
        for (int i = 0; i < texts.size(); i++) {
          Text text = texts.get(i);
          results.put(
              text.index(), reader.read(values, tensor.getInfo().getShape(), i, text.length()));
        }
      }
    }
  }

  @Override
  public void close() {
    lock.writeLock().lock();
    try {
      if (!isClosed) {
        isClosed = true;
        session.close();
        tokenizer.close();
      }
    } catch (OrtException e) {
      throw DbException.unexpected("model [" + name + "] can't be closed", e);
    } finally {
      lock.writeLock().unlock();
    }
  }
}
