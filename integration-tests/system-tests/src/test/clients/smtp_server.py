"""An aiosmtpd server for ReportsIT that requires TLS and a login, and stores each mail, parsed, as DIRECTORY/N.json.

    smtp_server.py starttls|tls HOST PORT CERTIFICATE KEY USER PASSWORD DIRECTORY
"""
import asyncio
import email
import email.policy
import json
import pathlib
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult

mode, host, port, certificate, key, user, password, directory = sys.argv[1:]
mailbox = pathlib.Path(directory)


class Handler:
    async def handle_DATA(self, server, session, envelope):
        if not session.authenticated:
            return "530 5.7.0 Authentication required"
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        partial = mailbox / "partial"
        partial.write_text(json.dumps({
            "recipients": envelope.rcpt_tos,
            "id": message["Message-ID"],
            "subject": message["Subject"],
            "html": message.get_body(("html",)).get_content(),
            "report": json.loads(next(message.iter_attachments()).get_content()),
        }))
        partial.rename(mailbox / f"{len(list(mailbox.glob('*.json')))}.json")
        return "250 OK"


def authenticate(server, session, envelope, mechanism, login):
    return AuthResult(success=(login.login.decode(), login.password.decode()) == (user, password), handled=False)


async def main():
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate, key)
    starttls = mode == "starttls"
    server = await asyncio.get_running_loop().create_server(
        lambda: SMTP(Handler(), hostname="mail.test", tls_context=context if starttls else None, require_starttls=starttls,
                     auth_require_tls=starttls, authenticator=authenticate),
        host, int(port), ssl=None if starttls else context)
    print("listening", flush=True)
    await server.serve_forever()


asyncio.run(main())
