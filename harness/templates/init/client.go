// Connects schism to your server. Edit the type client; adapter.go needs no changes.
//
// Return errRejected if an operation certainly had no effect. After any other error, it may have had
// one. Return errCorrupt for data that no client can have written, which is a violation.
// Standard output carries the replies to schism, so print to standard error.
package main

import (
	"bufio"
	"fmt"
	"net"
	"regexp"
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

// read returns the record, or nil if the key does not exist.
func (c *client) read(key string) (*record, error) {
	return parseRecord(c.call("GET " + key))
}

// readReplica returns this node's own copy. If your server has no local reads, return errNotSupported.
func (c *client) readReplica(key string) (*record, error) {
	reply, err := c.call("LOCAL " + key)
	if reply == "NOTREPLICA" {
		// nil would mean that this node has lost the key.
		return nil, errNotReplica
	}
	return parseRecord(reply, err)
}

func (c *client) write(key string, r record) error {
	return c.update(strings.TrimSpace(fmt.Sprintf("SET %s %d %s", key, r.value, r.padding)))
}

// delete removes the key. If your server has no deletes, return errNotSupported.
func (c *client) delete(key string) error {
	return c.update("DEL " + key)
}

func (c *client) update(request string) error {
	reply, err := c.call(request)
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

// errorReply matches an empty reply, and one whose first word is in capitals, such as UNKNOWN.
var errorReply = regexp.MustCompile(`^$|^[A-Z_]+([ :]|$)`)

func parseRecord(reply string, err error) (*record, error) {
	if err != nil || reply == "null" {
		return nil, err
	}
	if errorReply.MatchString(reply) {
		return nil, fmt.Errorf("error reply %q", reply)
	}
	number, padding, _ := strings.Cut(reply, " ")
	value, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%q is %w", reply, errCorrupt)
	}
	return &record{value, padding}, nil
}

func main() {
	serve()
}
