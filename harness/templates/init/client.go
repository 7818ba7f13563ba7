// Connects schism to your server. Edit the type client.
//
// Schism starts one process per connection, and exchanges JSON lines with it on standard input and
// output. Print anything else to standard error.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
)

// errRejected means that the operation certainly had no effect. After any other error, it may have had one.
var errRejected = errors.New("rejected")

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

var errNotSupported = errors.New("not implemented")

// errorCode returns Maelstrom's code for err. Only 13 is recorded as "may have happened".
func errorCode(err error) int {
	switch {
	case errors.Is(err, errNotSupported):
		return 10
	case errors.Is(err, errRejected):
		return 11
	default:
		return 13
	}
}

type request struct {
	Type, Node, Key string
	Value           int64
	ID              int64 `json:"msg_id"`
	TimeoutMS       int64 `json:"timeout_ms"`
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var c *client
	for {
		var r request
		err := input.Decode(&r)
		if err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		reply := map[string]any{"type": r.Type + "_ok"}
		switch r.Type {
		case "init":
			c, err = connect(r.Node, time.Duration(r.TimeoutMS)*time.Millisecond)
		case "read":
			reply["value"], err = c.read(r.Key)
		case "read_replica":
			reply["value"], err = c.readReplica(r.Key)
		case "write":
			err = c.write(r.Key, r.Value)
		default:
			err = fmt.Errorf("%s is %w", r.Type, errNotSupported)
		}
		if err != nil {
			reply = map[string]any{"type": "error", "code": errorCode(err), "text": err.Error()}
		}
		reply["in_reply_to"] = r.ID
		if err := output.Encode(reply); err != nil {
			log.Fatal(err)
		}
	}
}
