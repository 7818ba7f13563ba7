// Connects schism to your server. Edit the type client; adapter.go needs no changes.
//
// Return errRejected if an operation certainly had no effect. After any other error, it may have had
// one. Standard output carries the replies to schism, so print to standard error.
package main

import (
	"bufio"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// client is one connection to one node. Turn off your driver's retries: they can apply a write twice.
type client struct {
	address string
	timeout time.Duration
}

func connect(address string, timeout time.Duration) (*client, error) {
	connection, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	return &client{address, timeout}, connection.Close()
}

// read returns the value, or nil if the key does not exist.
func (c *client) read(key string) (*int64, error) {
	return parseValue(c.call("GET " + key))
}

// readReplica returns this node's own copy. If your server has no such read, call read.
func (c *client) readReplica(key string) (*int64, error) {
	return parseValue(c.call("LOCAL " + key))
}

func (c *client) write(key string, value int64) error {
	reply, err := c.call(fmt.Sprintf("SET %s %d", key, value))
	if err == nil && reply != "OK" {
		return fmt.Errorf("unexpected reply %q", reply)
	}
	return err
}

// compareAndSet writes to if the value is from. It returns errMismatch if the key has another value or none.
func (c *client) compareAndSet(key string, from, to int64) error {
	reply, err := c.call(fmt.Sprintf("CAS %s %d %d", key, from, to))
	switch {
	case err != nil || reply == "OK":
		return err
	case reply == "MISMATCH":
		return errMismatch
	default:
		return fmt.Errorf("unexpected reply %q", reply)
	}
}

// call uses a socket per request, so that a late reply cannot answer the next request.
func (c *client) call(request string) (string, error) {
	connection, err := net.DialTimeout("tcp", c.address, c.timeout)
	if err != nil {
		return "", err
	}
	defer connection.Close()
	if err := connection.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(connection, request); err != nil {
		return "", err
	}
	reply, err := bufio.NewReader(connection).ReadString('\n')
	if reply == "UNAVAILABLE\n" {
		return "", errRejected
	}
	return strings.TrimSpace(reply), err
}

func parseValue(reply string, err error) (*int64, error) {
	if err != nil || reply == "null" {
		return nil, err
	}
	value, err := strconv.ParseInt(reply, 10, 64)
	return &value, err
}

func main() {
	serve()
}
