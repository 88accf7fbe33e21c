package highwater.junit;

import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.Pattern;

/** A throwaway cluster. Its nodes are numbered from 1. A rejected request throws {@link HighwaterException}. */
public final class Sandbox implements AutoCloseable {
    private static final String READY = "highwater-ready ";
    // Longer than the 60 seconds after which the sandbox itself reports a timeout.
    private static final Duration TIMEOUT = Duration.ofSeconds(120);

    private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY).build();
    private final Process process;
    private final String bootstrap;
    private final String registry;
    private final String api;
    private volatile boolean hasFaults;
    private volatile boolean hasSchedule;

    private Sandbox(Process process, String[] addresses) {
        this.process = process;
        bootstrap = addresses[0];
        registry = addresses[1];
        api = addresses[2];
    }

    /** Runs {@code highwater sandbox} with these options until it is closed, or until this JVM ends. */
    public static Sandbox start(String... options) {
        var words = new ArrayList<>(List.of("sandbox"));
        words.addAll(List.of(options));
        // `read` returns when the kernel closes the pipe, so the sandbox also stops if this JVM is killed.
        words.addAll(List.of("--", "/bin/sh", "-c", "echo " + READY + "{bootstrap} {registry} {api}; read -r line"));
        try {
            Process process = Binary.command(words).redirectErrorStream(true).start();
            var output = process.inputReader(StandardCharsets.UTF_8);
            var earlier = new StringBuilder();
            for (String line = output.readLine(); line != null; line = output.readLine()) {
                if (line.startsWith(READY)) {
                    System.err.print(earlier);
                    Binary.follow(output, System.err::println);
                    return new Sandbox(process, line.substring(READY.length()).split(" "));
                }
                earlier.append(line).append('\n');
            }
            throw new HighwaterException("the sandbox did not start: " + earlier);
        } catch (IOException error) {
            throw new HighwaterException("cannot start the sandbox", error);
        }
    }

    /** Returns the value for {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return bootstrap;
    }

    /** Returns the value for {@code schema.registry.url}. */
    public String registryUrl() {
        return registry;
    }

    /** Returns the nodes, the leaders and ISRs, and the faults in force, as JSON. */
    public String status() {
        return request("GET", "status");
    }

    /** Returns a topic's number of partitions, or 0 if it does not exist. */
    int partitions(String topic) {
        var list = Pattern.compile(Pattern.quote("\"" + topic + "\":[{\"isr\"") + ".*?}]").matcher(status());
        return list.find() ? (int) list.group().chars().filter(letter -> letter == '{').count() : 0;
    }

    /** Creates a topic. */
    public void createTopic(String topic, int partitions) {
        request("POST", "create-topic", "topic", topic, "partitions", partitions);
    }

    /** Returns the node that leads a partition. */
    public int leader(String topic, int partition) {
        return node(request("GET", "leader", "topic", topic, "partition", partition));
    }

    /** Returns the node that coordinates a group. */
    public int groupCoordinator(String group) {
        return node(request("GET", "coordinator", "group", group));
    }

    /** Returns the node that coordinates a transactional ID. */
    public int transactionCoordinator(String id) {
        return node(request("GET", "coordinator", "transactional-id", id));
    }

    /** Waits until unreachable nodes are fenced, their partitions have new leaders, and all other nodes are in the ISRs. */
    public void waitUntilStable() {
        request("POST", "wait-until-stable");
    }

    /** Stops a node without a controlled shutdown. */
    public void kill(int node) {
        inject("kill", "node", node);
    }

    /** Starts a killed node with its data and its address. */
    public void restart(int node) {
        inject("restart", "node", node);
    }

    /** Cuts the network between these nodes and the other nodes. Clients still reach all nodes. */
    public void partition(int... nodes) {
        inject("partition", "nodes", String.join(",", Arrays.stream(nodes).mapToObj(String::valueOf).toList()));
    }

    /** Cuts a node off from the other nodes and from clients. */
    public void isolate(int node) {
        inject("isolate", "node", node);
    }

    /** Delays all traffic to and from a node. */
    public void delay(int node, Duration delay) {
        inject("delay", "node", node, "ms", delay.toMillis());
    }

    /** Ends all network partitions, isolations and delays. */
    public void heal() {
        inject("heal");
    }

    /** Makes another in-sync replica the leader, and returns its node. */
    public int moveLeader(String topic, int partition) {
        return node(inject("move-leader", "topic", topic, "partition", partition));
    }

    /** Moves a group's coordinator, and returns its new node. */
    public int moveGroupCoordinator(String group) {
        return node(inject("move-coordinator", "group", group));
    }

    /** Moves a transactional ID's coordinator, and returns its new node. */
    public int moveTransactionCoordinator(String id) {
        return node(inject("move-coordinator", "transactional-id", id));
    }

    /** Drops the next successful response of {@code produce}, {@code offset-commit}, {@code txn-offset-commit} or {@code end-txn}. */
    public void dropNextResponse(String api) {
        inject("drop-response", "api", api);
    }

    /** Injects faults, such as {@code kill,partition} or {@code all}, with this mean pause until {@link #stopSchedule}. */
    public void startSchedule(String faults, long seed, Duration interval) {
        inject("start-schedule", "faults", faults, "seed", Long.toUnsignedString(seed), "interval-ms", interval.toMillis());
        hasSchedule = true;
    }

    /** Stops the schedule, and undoes its last fault. */
    public void stopSchedule() {
        hasSchedule = false;
        inject("stop-schedule");
    }

    /** Undoes the faults that a test has left behind. */
    synchronized void repair() {
        if (!hasFaults) {
            return;
        }
        if (hasSchedule) {
            stopSchedule();
        }
        heal();
        Pattern.compile("\"id\":(\\d+)[^}]*\"running\":false").matcher(status()).results()
                .forEach(node -> restart(Integer.parseInt(node.group(1))));
        waitUntilStable();
        hasFaults = false;
    }

    /** Stops the cluster, and deletes its data. */
    @Override
    public void close() {
        process.toHandle().destroy();
        process.onExit().join();
    }

    private static int node(String json) {
        return Integer.parseInt(json.replaceAll("\\D", ""));
    }

    private String inject(String path, Object... parameters) {
        hasFaults = true;
        return request("POST", path, parameters);
    }

    /** The parameters are names and values in turn. */
    private String request(String method, String path, Object... parameters) {
        var query = new StringJoiner("&");
        for (int index = 0; index < parameters.length; index += 2) {
            query.add(parameters[index] + "=" + URLEncoder.encode(parameters[index + 1].toString(), StandardCharsets.UTF_8));
        }
        var request = HttpRequest.newBuilder(URI.create(api + "/" + path + "?" + query)).timeout(TIMEOUT);
        try {
            var response = http.send(request.method(method, HttpRequest.BodyPublishers.noBody()).build(), HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() != 200) {
                throw new HighwaterException(path + " failed: " + response.body().strip());
            }
            return response.body();
        } catch (IOException error) {
            throw new HighwaterException("cannot reach the sandbox", error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new HighwaterException(path + " was interrupted", error);
        }
    }
}
