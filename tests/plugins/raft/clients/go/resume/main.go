// The client of benchmarks/raft_watches.py. Without -revision, it fills a store and prints the revision from which its
// keys are quiet. With it, it resumes watches there, and prints the seconds of another watch's slowest event.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math"
	"strings"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const (
	putsPerTransaction = 50
	busyKeys           = 1000
	pause              = 10 * time.Millisecond
	patience           = 5 * time.Minute
)

var (
	endpoint = flag.String("endpoint", "", "the address of the node")
	keys     = flag.Int("keys", 50000, "the quiet keys")
	puts     = flag.Int("puts", 100000, "the puts of other keys that follow them")
	watches  = flag.Int("watches", 300, "the watches to resume")
	revision = flag.Int64("revision", 0, "where they resume")
	value    = strings.Repeat("x", 256)
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func quiet(number int) string { return fmt.Sprintf("quiet/%08d", number) }
func busy(number int) string  { return fmt.Sprintf("busy/%08d", number%busyKeys) }

// write makes so many puts, and returns the last revision.
func write(ctx context.Context, client *etcd.Client, count int, name func(int) string) (last int64) {
	for first := 0; first < count; first += putsPerTransaction {
		var operations []etcd.Op
		for number := first; number < min(first+putsPerTransaction, count); number++ {
			operations = append(operations, etcd.OpPut(name(number), value))
		}
		last = must(client.Txn(ctx).Then(operations...).Commit()).Header.Revision
	}
	return last
}

// expectEvent waits for a watch's next message, which must have one event, of this key.
func expectEvent(messages etcd.WatchChan, key string) {
	message := <-messages
	if events := must(message.Events, message.Err()); len(events) != 1 || string(events[0].Kv.Key) != key {
		log.Fatalf("a watch of %s got %v", key, events)
	}
}

// resume returns when each watch has caught up, which it shows by the event of a new key at the end of its range.
func resume(ctx context.Context, client *etcd.Client) {
	// The new keys of earlier runs are higher, and so outside the ranges.
	last := fmt.Sprintf("quiet/new/%d", math.MaxInt64-time.Now().UnixMicro())
	var all []etcd.WatchChan
	for number := range *watches {
		all = append(all, client.Watch(ctx, quiet(number), etcd.WithRange(last+"\x00"), etcd.WithRev(*revision)))
	}
	must(client.Put(ctx, last, ""))
	for _, messages := range all {
		expectEvent(messages, last)
	}
}

// slowestEventDuring returns the longest time from a put to its event, while `work` runs on the same stream.
func slowestEventDuring(ctx context.Context, client *etcd.Client, work func()) (slowest time.Duration) {
	messages := client.Watch(ctx, "live")
	done := make(chan struct{})
	go func() {
		work()
		close(done)
	}()
	for {
		began := time.Now()
		must(client.Put(ctx, "live", ""))
		expectEvent(messages, "live")
		slowest = max(slowest, time.Since(began))
		select {
		case <-done:
			return slowest
		case <-time.After(pause):
		}
	}
}

func main() {
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	client := must(etcd.New(etcd.Config{Endpoints: []string{*endpoint}}))
	if *revision == 0 {
		fmt.Println(write(ctx, client, *keys, quiet) + 1)
		write(ctx, client, *puts, busy)
		return
	}
	fmt.Println(slowestEventDuring(ctx, client, func() { resume(ctx, client) }).Seconds())
}
