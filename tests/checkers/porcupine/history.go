package main

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
)

// never is the return time of a call that may take effect at any later time.
const never = math.MaxInt64

// fields are the KEY=VALUE words of a line.
type fields map[string]string

// number is 0 for a field that is missing.
func (f fields) number(key string) uint64 {
	n, _ := strconv.ParseUint(f[key], 10, 64)
	return n
}

// A request is a call, or one part of a transaction.
type request struct {
	op, path string
	args     fields
}

// A call is a request with its answer.
type call struct {
	request
	parts             []request
	client            int
	invoked, returned int64
	status            string // empty without an answer
	results           fields
}

// A grantID names one client's share of a lock.
type grantID struct {
	client int
	path   string
	token  uint64
}

// A history has the calls of all clients, and the last instant at which each holder trusted its lock.
type history struct {
	calls   []*call
	trusted map[grantID]int64
}

type outcome int

const (
	succeeded outcome = iota
	refused           // the cell judged the request against its state
	unknown           // it may have been applied, or may be applied later
	dropped           // it was not applied, and says nothing about the state
)

func (c *call) outcome() outcome {
	switch c.status {
	case "OK":
		return succeeded
	case "NO_NODE", "NODE_EXISTS", "BAD_GENERATION", "INSTANCE_GONE", "STALE_SEQUENCER":
		return refused
	case "", "MAYBE_APPLIED", "JEOPARDY", "EXPIRED", "INTERNAL":
		if c.results["not-applied"] == "" {
			return unknown
		}
	}
	return dropped
}

func (c *call) String() string {
	return strings.ReplaceAll(fmt.Sprintf("%s %s %v %v -> %s %v", c.op, c.path, c.args, c.parts, c.status, c.results), "map[]", "")
}

func parseRequest(words []string) (r request, parts []request) {
	r = request{op: words[0], path: words[1], args: fields{}}
	for _, word := range words[2:] {
		key, value, _ := strings.Cut(word, "=")
		if inner := strings.Split(value, ","); key == "part" && len(inner) >= 2 {
			part, _ := parseRequest(inner)
			parts = append(parts, part)
		} else {
			r.args[key] = value
		}
	}
	return r, parts
}

// add reads the text of one file. The format is in ../history/README.md.
func (h *history) add(text string) error {
	lines := strings.Split(text, "\n")
	lines = lines[:len(lines)-1] // a killed client may leave half a line
	pending := map[string]*call{}
	for i, line := range lines {
		if line == "coord-history 1" {
			continue
		}
		words := strings.Fields(line)
		if len(words) < 5 || words[0] == "invoke" && len(words) < 6 || words[0] == "belief" && len(words) < 7 {
			return fmt.Errorf("line %d is too short", i+1)
		}
		at, timeErr := strconv.ParseInt(words[1], 10, 64)
		client, clientErr := strconv.Atoi(words[2])
		if timeErr != nil || clientErr != nil {
			return fmt.Errorf("line %d has no time or no client", i+1)
		}
		id := words[2] + " " + words[3]
		switch words[0] {
		case "invoke":
			c := &call{client: client, invoked: at, returned: never}
			c.request, c.parts = parseRequest(words[4:])
			pending[id] = c
			h.calls = append(h.calls, c)
		case "return":
			c := pending[id]
			if c == nil {
				return fmt.Errorf("line %d answers no call", i+1)
			}
			answer, _ := parseRequest(words[3:])
			c.status, c.results = words[4], answer.args
			if c.outcome() != unknown {
				c.returned = at
			}
		case "belief":
			numbers := fields{"until": words[3], "token": words[6]}
			grant := grantID{client, words[4], numbers.number("token")}
			if until := int64(numbers.number("until")); until > h.trusted[grant] {
				h.trusted[grant] = until
			}
		}
	}
	return nil
}

func readHistory(files []string) (*history, error) {
	h := &history{trusted: map[grantID]int64{}}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if err := h.add(string(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return h, nil
}
