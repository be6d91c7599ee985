package io.elanus.adapter.kafka;

import io.elanus.base.id.PChannel;
import java.lang.reflect.Proxy;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;

/// Creates real transactional producers whose commit overtakes every record that the caller has not
/// waited for.
///
/// Kafka's producer does that only by chance. Its sender thread first checks for incomplete
/// batches, and then looks for a commit to send. If the caller sends and commits in between, the
/// transaction ends without the record.
final class OvertakingCommits extends KafkaClientFactory {
  OvertakingCommits(KafkaConfig config) {
    super(config);
  }

  @Override
  @SuppressWarnings("unchecked") // A dynamic proxy has no type arguments.
  Producer<byte[], byte[]> transactionalProducer(PChannel pchannel) {
    Producer<byte[], byte[]> real = super.transactionalProducer(pchannel);
    return (Producer<byte[], byte[]>)
        Proxy.newProxyInstance(
            Producer.class.getClassLoader(),
            new Class<?>[] {Producer.class},
            (_, method, arguments) ->
                method.getName().equals("send")
                    ? new DeferredSend(real, (ProducerRecord<byte[], byte[]>) arguments[0])
                    : method.invoke(real, arguments));
  }

  /// Sends its record once the caller waits for it.
  private static final class DeferredSend extends FutureTask<RecordMetadata> {
    DeferredSend(Producer<byte[], byte[]> producer, ProducerRecord<byte[], byte[]> record) {
      super(() -> producer.send(record).get());
    }

    @Override
    public RecordMetadata get(long timeout, TimeUnit unit)
        throws InterruptedException, ExecutionException {
      run();
      return get();
    }
  }
}
