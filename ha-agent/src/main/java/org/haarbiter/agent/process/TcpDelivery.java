package org.haarbiter.agent.process;

/**
 * What the kernel knows about the data that the server has sent on one connection.
 *
 * @param bytes the bytes that the client's host has acknowledged since the connection was opened
 * @param silenceMillis the time since that host's last acknowledgement, in ms; 0 if it owes none
 */
public record TcpDelivery(long bytes, long silenceMillis) {}
