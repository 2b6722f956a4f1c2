import io.grpc.InsecureServerCredentials;
import io.grpc.ServerCredentials;
import io.grpc.TlsServerCredentials;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.services.HealthStatusManager;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;

/**
 * grpc-java's health service at port 50051, and with TLS at 50052. Arguments: the address, and a directory with
 * cert.pem and key.pem. The service shop.Cart is not serving while that directory has a file named down.
 */
public class GrpcServer {
    public static void main(String[] args) throws Exception {
        HealthStatusManager health = new HealthStatusManager();
        serve(args[0], 50051, InsecureServerCredentials.create(), health);
        serve(args[0], 50052, TlsServerCredentials.create(new File(args[1], "cert.pem"), new File(args[1], "key.pem")), health);
        while (true) {
            health.setStatus("shop.Cart", new File(args[1], "down").exists() ? ServingStatus.NOT_SERVING : ServingStatus.SERVING);
            Thread.sleep(100);
        }
    }

    private static void serve(String address, int port, ServerCredentials credentials, HealthStatusManager health) throws IOException {
        NettyServerBuilder.forAddress(new InetSocketAddress(address, port), credentials).addService(health.getHealthService()).build().start();
    }
}
