//go:build kubernetes

package kubernetes

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

const (
	port      = ":6379"
	localPort = ":6380" // a quorum member's port that never relays to the leader
)

// client is a minimal RESP client. It reconnects after any error but a redirection, and never repeats a command.
type client struct {
	addr    string
	tls     *tls.Config
	timeout time.Duration // for connecting, and for each reply

	conn    net.Conn
	replies *bufio.Reader
}

func (n *namespace) client(addr string) *client {
	return &client{addr: addr, tls: n.tls, timeout: 20 * time.Second}
}

// ask sends one command on a new connection. It returns the reply or the error message.
func (n *namespace) ask(addr string, command ...string) string {
	c := n.client(addr)
	defer c.close()
	reply, err := c.do(command...)
	if err != nil {
		return err.Error()
	}
	return reply
}

// awaitReply repeats a command until the reply contains want, and returns that reply.
func (n *namespace) awaitReply(want, addr string, command ...string) (reply string) {
	n.Helper()
	n.await(want, func() string {
		reply = n.ask(addr, command...)
		return reply
	})
	return reply
}

// do runs a command whose reply is a string or an integer.
func (c *client) do(command ...string) (reply string, err error) {
	if c.conn == nil {
		err = c.connect()
	}
	if err == nil {
		reply, err = c.exchange(command...)
	}
	if err != nil && !isRedirection(err) {
		c.close()
	}
	return reply, err
}

func isRedirection(err error) bool { return strings.HasPrefix(err.Error(), "MOVED ") }

func (c *client) connect() error {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: c.timeout}, "tcp", c.addr, c.tls)
	if err != nil {
		return err
	}
	c.conn, c.replies = conn, bufio.NewReader(conn)
	_, err = c.exchange("AUTH", password)
	return err
}

func (c *client) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *client) exchange(command ...string) (string, error) {
	request := fmt.Appendf(nil, "*%d\r\n", len(command))
	for _, arg := range command {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	_ = c.conn.SetDeadline(time.Now().Add(c.timeout)) // the write reports a broken connection
	if _, err := c.conn.Write(request); err != nil {
		return "", err
	}
	return c.readReply()
}

// readReply returns "" for nil.
func (c *client) readReply() (string, error) {
	line, err := c.replies.ReadString('\n')
	if err != nil {
		return "", err
	}
	text := strings.TrimSpace(line[1:])
	switch line[0] {
	case '+', ':':
		return text, nil
	case '$':
		size, err := strconv.Atoi(text)
		if err != nil || size < 0 {
			return "", err
		}
		bulk := make([]byte, size+len("\r\n"))
		_, err = io.ReadFull(c.replies, bulk)
		return string(bulk[:size]), err
	}
	return "", errors.New(text)
}

// field returns a value from a reply to INFO, or "".
func field(info, name string) string {
	_, rest, _ := strings.Cut(info, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}
