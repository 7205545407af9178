// Judge has Porcupine check the histories of tests/system/torture/run. README.md describes the models and the exit status.
package main

import (
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	exitUsage     = 2
	exitAnomaly   = 10
	exitUndecided = 11
	picturesMax   = 3
)

// An object is a node or a lock, with all operations on it.
type object struct {
	name       string
	model      porcupine.Model
	operations []porcupine.Operation
}

func objectsOf(h *history, trustStale bool) (objects []object) {
	for path, operations := range nodeHistories(h, trustStale) {
		objects = append(objects, object{"node " + path, nodeModel, operations})
	}
	for path, operations := range lockHistories(h) {
		objects = append(objects, object{"lock " + path, lockModel, operations})
	}
	sort.Slice(objects, func(i, j int) bool { return objects[i].name < objects[j].name })
	return objects
}

// draw saves Porcupine's picture of the object's history, and returns the file's name.
func (o object) draw(folder string, limit time.Duration) (string, error) {
	rows := map[int]int{}
	operations := append([]porcupine.Operation(nil), o.operations...)
	for i, op := range operations {
		if _, known := rows[op.ClientId]; !known {
			rows[op.ClientId] = len(rows)
		}
		operations[i].ClientId = rows[op.ClientId]
	}
	_, info := porcupine.CheckOperationsVerbose(o.model, operations, limit)
	file := filepath.Join(folder, url.QueryEscape(o.name)+".html")
	return file, porcupine.VisualizePath(o.model, info, file)
}

func main() {
	trustStale := flag.Bool("trust-stale", false, "judge stale reads as if they were promised to be current")
	pictures := flag.String("pictures", ".", "the `folder` for the pictures of rejected histories")
	limit := flag.Duration("limit", time.Minute, "the time for the search on one node or lock")
	flag.Parse()
	h, err := readHistory(flag.Args())
	if err == nil && flag.NArg() == 0 {
		err = fmt.Errorf("name the files of a history")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "judge:", err)
		os.Exit(exitUsage)
	}
	objects := objectsOf(h, *trustStale)
	operations, rejected, undecided := 0, 0, 0
	for _, o := range objects {
		operations += len(o.operations)
		switch porcupine.CheckOperationsTimeout(o.model, o.operations, *limit) {
		case porcupine.Illegal:
			fmt.Printf("ANOMALY porcupine: the history of %s is not linearizable\n", o.name)
			if rejected++; rejected <= picturesMax {
				if file, err := o.draw(*pictures, *limit); err != nil {
					fmt.Println("    no picture:", err)
				} else {
					fmt.Println("    see", file)
				}
			}
		case porcupine.Unknown:
			fmt.Printf("the search on %s did not end within %v\n", o.name, *limit)
			undecided++
		}
	}
	fmt.Printf("%d operations on %d nodes and locks; %d rejected, %d undecided\n", operations, len(objects), rejected, undecided)
	if rejected > 0 {
		os.Exit(exitAnomaly)
	} else if undecided > 0 {
		os.Exit(exitUndecided)
	}
}
