// For each input line "TOPIC REPLICAS", creates the topic and sends its name as a record.
// It then reads all its topics from their beginnings, and prints their records on one line.

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

final class Topics {

  private Topics() {}

  /** Takes the addresses of the brokers. */
  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
    List<TopicPartition> partitions = new ArrayList<>();
    try (
      var input = new Scanner(System.in);
      var admin = Admin.create(settings);
      var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
      var consumer = new KafkaConsumer<>(
        settings,
        new StringDeserializer(),
        new StringDeserializer()
      )
    ) {
      while (input.hasNext()) {
        String topic = input.next();
        short replicas = input.nextShort();
        while (admin.describeCluster().nodes().get().size() != replicas) {
          Thread.sleep(100);
        }
        admin.createTopics(List.of(new NewTopic(topic, 1, replicas))).all().get();
        producer.send(new ProducerRecord<>(topic, topic)).get();
        partitions.add(new TopicPartition(topic, 0));
        consumer.assign(partitions);
        consumer.seekToBeginning(partitions);
        List<String> values = new ArrayList<>();
        while (values.size() < partitions.size()) {
          consumer.poll(Duration.ofSeconds(1)).forEach(each -> values.add(each.value()));
        }
        System.out.println(String.join(" ", values));
      }
    }
  }
}
