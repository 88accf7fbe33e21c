import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.InputStreamReader;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.requests.RequestUtils;

/**
 * Sends requests of any API and version with Kafka's own message classes.
 * Reads one JSON object per line: {"port", "key", "version", "body"}. Prints each response as JSON.
 * A body may have the fields of all versions: those that the version lacks are left out.
 */
public class Send {
    public static void main(String[] arguments) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null; ) {
            System.out.println(exchange(new ObjectMapper().readTree(line)));
        }
    }

    static Object exchange(JsonNode call) throws Exception {
        var api = ApiMessageType.fromApiKey(call.get("key").shortValue());
        short version = call.get("version").shortValue();
        var request = (ApiMessage) build(api.newRequest().getClass(), call.get("body"), version);
        var header = new RequestHeaderData().setRequestApiKey(api.apiKey()).setRequestApiVersion(version).setClientId("versions");
        ByteBuffer bytes = RequestUtils.serialize(header, api.requestHeaderVersion(version), request, version);
        try (var socket = new Socket("127.0.0.1", call.get("port").asInt())) {
            socket.setSoTimeout(30_000);
            socket.getOutputStream().write(ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes).array());
            var in = new DataInputStream(socket.getInputStream());
            var frame = new ByteBufferAccessor(ByteBuffer.wrap(in.readNBytes(in.readInt())));
            new ResponseHeaderData(frame, api.responseHeaderVersion(version));
            ApiMessage response = api.newResponse();
            response.read(frame, version);
            return Class.forName(response.getClass().getName() + "JsonConverter")
                .getMethod("write", response.getClass(), short.class).invoke(null, response, version);
        }
    }

    @SuppressWarnings("unchecked")
    static Object build(Type type, JsonNode json, short version) throws Exception {
        if (json.isNull()) return null;
        Class<?> raw = (Class<?>) (type instanceof ParameterizedType generic ? generic.getRawType() : type);
        if (raw == boolean.class) return json.asBoolean();
        if (raw == byte.class || raw == Byte.class) return (byte) json.asInt();
        if (raw == short.class) return json.shortValue();
        if (raw == int.class || raw == Integer.class) return json.asInt();
        if (raw == long.class || raw == Long.class) return json.asLong();
        if (raw == String.class) return json.asText();
        if (raw == Uuid.class) return Uuid.fromString(json.asText());
        if (raw == byte[].class) return json.binaryValue();
        if (raw.getSimpleName().equals("BaseRecords")) {
            return Class.forName(raw.getPackageName() + ".MemoryRecords").getMethod("readableRecords", ByteBuffer.class)
                .invoke(null, ByteBuffer.wrap(json.binaryValue()));
        }
        if (json.isArray()) {
            boolean isList = raw == List.class;
            Type item = ((ParameterizedType) (isList ? type : raw.getGenericSuperclass())).getActualTypeArguments()[0];
            var items = isList ? new ArrayList<Object>() : (Collection<Object>) raw.getConstructor().newInstance();
            for (JsonNode one : json) items.add(build(item, one, version));
            return items;
        }
        Object message = raw.getConstructor().newInstance();
        Schema schema = ((Schema[]) raw.getField("SCHEMAS").get(null))[version];
        for (Map.Entry<String, JsonNode> field : json.properties()) {
            Method setter = setter(raw, field.getKey());
            if (schema.get(field.getKey()) != null) {
                setter.invoke(message, build(setter.getGenericParameterTypes()[0], field.getValue(), version));
            }
        }
        return message;
    }

    static Method setter(Class<?> message, String field) {
        for (Method method : message.getMethods()) {
            if (method.getName().equalsIgnoreCase("set" + field.replace("_", ""))) return method;
        }
        throw new IllegalArgumentException(message.getSimpleName() + " has no field " + field);
    }
}
