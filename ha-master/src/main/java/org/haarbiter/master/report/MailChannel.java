package org.haarbiter.master.report;

import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.activation.DataHandler;
import jakarta.mail.Message;
import jakarta.mail.MessagingException;
import jakarta.mail.Session;
import jakarta.mail.Transport;
import jakarta.mail.internet.InternetAddress;
import jakarta.mail.internet.MimeBodyPart;
import jakarta.mail.internet.MimeMessage;
import jakarta.mail.internet.MimeMultipart;
import jakarta.mail.util.ByteArrayDataSource;
import java.io.IOException;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.Properties;
import org.haarbiter.common.report.ReportDocument;
import org.haarbiter.common.report.ReportHtml;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TlsContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends a report as HTML with a JSON attachment. If the server rejects one recipient, no recipient gets it. */
record MailChannel(ReportSettings.Mail settings, ZoneId zone) implements ReportChannel {
    private static final Logger LOG = LoggerFactory.getLogger(MailChannel.class);

    @Override
    public String name() {
        return "mail";
    }

    @Override
    public String server() {
        return settings.server().toString();
    }

    @Override
    public void send(Delivery delivery) throws IOException {
        Path credentialsFile = settings.credentialsFile();
        Credentials login = credentialsFile == null ? null : Credentials.read(credentialsFile);
        Session session = Session.getInstance(properties());
        try {
            MimeMessage message = compose(session, delivery);
            Transport transport = session.getTransport("smtp");
            try {
                transport.connect(
                        settings.server().host(),
                        settings.server().port(),
                        login == null ? null : login.user(),
                        login == null ? null : login.password());
                transport.sendMessage(message, message.getAllRecipients());
            } finally {
                disconnect(transport);
            }
        } catch (MessagingException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** A failure here must not fail the delivery, or a report that was accepted would be sent again. */
    private static void disconnect(Transport transport) {
        try {
            transport.close();
        } catch (MessagingException e) {
            LOG.debug("closing the SMTP connection", e);
        }
    }

    private Properties properties() {
        Properties properties = new Properties();
        String starttls = Boolean.toString(settings.encryption() == ReportSettings.Encryption.STARTTLS);
        properties.setProperty("mail.smtp.starttls.enable", starttls);
        properties.setProperty("mail.smtp.starttls.required", starttls);
        properties.setProperty(
                "mail.smtp.ssl.enable", Boolean.toString(settings.encryption() == ReportSettings.Encryption.TLS));
        properties.setProperty("mail.smtp.ssl.checkserveridentity", "true");
        // Otherwise a certificate that ca-file rejects is checked again, against the JDK's CAs.
        properties.setProperty("mail.smtp.socketFactory.fallback", "false");
        properties.setProperty("mail.smtp.connectiontimeout", Integer.toString(TIMEOUT_MILLIS));
        properties.setProperty("mail.smtp.timeout", Integer.toString(TIMEOUT_MILLIS));
        properties.setProperty("mail.smtp.writetimeout", Integer.toString(TIMEOUT_MILLIS));
        properties.setProperty("mail.from", settings.from());
        Path ca = settings.caFile();
        if (ca != null) {
            properties.put(
                    "mail.smtp.ssl.socketFactory",
                    TlsContext.trustingContext(ca).getSocketFactory());
        }
        return properties;
    }

    private MimeMessage compose(Session session, Delivery delivery) throws MessagingException, IOException {
        MimeBodyPart html = new MimeBodyPart();
        html.setText(
                ReportHtml.render(ReportDocument.of(delivery.report(), delivery.requestedFromMillis(), zone)),
                "UTF-8",
                "html");
        MimeBodyPart json = new MimeBodyPart();
        json.setDataHandler(new DataHandler(
                new ByteArrayDataSource(new ObjectMapper().writeValueAsBytes(delivery.report()), "application/json")));
        json.setFileName(delivery.id() + ".json");

        MimeMessage message = new MimeMessage(session);
        message.setFrom(new InternetAddress(settings.from()));
        message.setRecipients(Message.RecipientType.TO, String.join(",", settings.to()));
        message.setSubject(
                "[" + delivery.report().cluster() + "] " + delivery.name()
                        + (delivery.report().incomplete() ? " (incomplete)" : "") + ": "
                        + ReportDocument.verdict(delivery.report()),
                "UTF-8");
        message.setHeader("Auto-Submitted", "auto-generated");
        message.setContent(new MimeMultipart(html, json));
        message.saveChanges();
        // After saveChanges, which generates a random ID.
        message.setHeader(
                "Message-ID",
                "<" + delivery.id() + settings.from().substring(settings.from().indexOf('@')) + ">");
        return message;
    }
}
