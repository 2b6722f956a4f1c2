import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** A Dubbo provider without a registry. Its argument is the address of its QoS port. */
public class DubboProvider {
    public static void main(String[] args) {
        ApplicationConfig application = new ApplicationConfig("shop");
        application.setQosHost(args[0]);
        ServiceConfig<Runnable> service = new ServiceConfig<>();
        service.setInterface(Runnable.class);
        service.setProxy("jdk");
        service.setRef(new Thread());
        DubboBootstrap.getInstance()
                .application(application)
                .registry(new RegistryConfig(RegistryConfig.NO_AVAILABLE))
                .protocol(new ProtocolConfig("injvm"))
                .service(service)
                .start()
                .await();
    }
}
