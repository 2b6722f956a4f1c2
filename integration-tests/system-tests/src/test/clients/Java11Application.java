import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.Statement;
import javax.sql.DataSource;
import org.haarbiter.client.HaDataSource;

/**
 * Commits transactions until it is killed, with no library but ha-client and a driver. The arguments are the class of
 * the driver's data source, and the URL.
 */
public class Java11Application {
    public static void main(String[] arguments) throws Exception {
        DataSource driver = (DataSource) Class.forName(arguments[0]).getConstructor().newInstance();
        driver.getClass().getMethod("setUrl", String.class).invoke(driver, arguments[1]);
        DataSource source = new HaDataSource(driver);
        for (long id = 1_000_000; ; id++) {
            try (Connection connection = source.getConnection();
                    Statement statement = connection.createStatement()) {
                connection.setAutoCommit(false);
                statement.executeUpdate("INSERT INTO writes (id) VALUES (" + id + ")");
                ResultSet rows = statement.executeQuery("SELECT @@server_id");
                rows.next();
                String server = connection.getClientInfo(HaDataSource.SERVER_HOST) + ", server " + rows.getInt(1);
                connection.commit();
                System.out.println("Java " + Runtime.version().feature() + " has committed on " + server);
            }
            Thread.sleep(100);
        }
    }
}
