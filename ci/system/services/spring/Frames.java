import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;

/** Frames Avro values for a schema registry: a zero byte, the schema's ID, and the data. */
final class Frames {
    private static final int PREFIX = 5;

    private final ObjectMapper json = new ObjectMapper();
    private final Map<Integer, Schema> schemas = new HashMap<>();
    private final Map<Schema, Integer> ids = new HashMap<>();

    synchronized GenericRecord decode(byte[] value) throws IOException {
        int id = ByteBuffer.wrap(value).getInt(1);
        if (!schemas.containsKey(id)) {
            schemas.put(id, new Schema.Parser().parse(request("/schemas/ids/" + id, null).get("schema").asText()));
        }
        var decoder = DecoderFactory.get().binaryDecoder(value, PREFIX, value.length - PREFIX, null);
        return new GenericDatumReader<GenericRecord>(schemas.get(id)).read(null, decoder);
    }

    synchronized byte[] encode(String topic, GenericRecord value) throws IOException {
        Schema schema = value.getSchema();
        if (!ids.containsKey(schema)) {
            ids.put(schema, request("/subjects/" + topic + "-value/versions", Map.of("schema", schema.toString())).get("id").asInt());
        }
        var bytes = new ByteArrayOutputStream();
        bytes.write(ByteBuffer.allocate(PREFIX).putInt(1, ids.get(schema)).array());
        new GenericDatumWriter<>(schema).write(value, EncoderFactory.get().directBinaryEncoder(bytes, null));
        return bytes.toByteArray();
    }

    private JsonNode request(String path, Object body) throws IOException {
        var connection = URI.create(System.getenv("SCHEMA_REGISTRY_URL") + path).toURL().openConnection();
        if (body != null) {
            connection.setDoOutput(true);
            connection.setRequestProperty("Content-Type", "application/json");
            json.writeValue(connection.getOutputStream(), body);
        }
        return json.readTree(connection.getInputStream());
    }
}
