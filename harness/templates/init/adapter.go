// Serves schism's client protocol: JSON lines on standard input and output, one process per connection.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"
)

var (
	// errRejected means that the operation certainly had no effect.
	errRejected = errors.New("rejected")
	// errMismatch means that a compare-and-set found another value or none. It is checked like a read.
	errMismatch = errors.New("another value")
	// errNotReplica means that readReplica asked a node that does not own the key.
	errNotReplica = errors.New("this node does not own the key")
	// errCorrupt means that the server returned data that no client can have written. This is a violation.
	errCorrupt      = errors.New("not a value")
	errNotSupported = errors.New("not implemented")
)

// errorCode returns the protocol's code for err. Only 13 is recorded as "may have happened".
func errorCode(err error) int {
	switch {
	case errors.Is(err, errNotSupported):
		return 10
	case errors.Is(err, errRejected):
		return 11
	case errors.Is(err, errMismatch):
		return 22
	case errors.Is(err, errNotReplica):
		return 32
	default:
		return 13
	}
}

// record is what a key holds. Its padding is empty, or letters that make the server's files grow.
type record struct {
	value   int64
	padding string
}

type request struct {
	Type, Node, Key, Padding string
	Value, From, To          int64
	ID                       int64 `json:"msg_id"`
	TimeoutMS                int64 `json:"timeout_ms"`
}

// serve answers requests until standard input ends.
func serve() {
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
		case "read", "read_replica":
			read := c.read
			if r.Type == "read_replica" {
				read = c.readReplica
			}
			var found *record
			reply["value"] = nil
			if found, err = read(r.Key); found != nil {
				reply["value"], reply["padding"] = found.value, found.padding
			}
		case "write":
			err = c.write(r.Key, record{r.Value, r.Padding})
		case "delete":
			err = c.delete(r.Key)
		case "cas":
			err = c.compareAndSet(r.Key, r.From, r.To)
		default:
			err = fmt.Errorf("%s is %w", r.Type, errNotSupported)
		}
		if err != nil {
			reply = map[string]any{"type": "error", "code": errorCode(err), "text": err.Error()}
			reply["corrupt"] = errors.Is(err, errCorrupt)
		}
		reply["in_reply_to"] = r.ID
		if err := output.Encode(reply); err != nil {
			log.Fatal(err)
		}
	}
}
