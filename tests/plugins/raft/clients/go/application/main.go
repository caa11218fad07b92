// An application on the defaults of etcd's Go client: writers, watchers, lock holders and a lease.
//
//	application BALLAST_MEGABYTES ENDPOINT...
//
// It answers each line of its input once it has done some more work, which after the line "ballast" includes the ballast
// again. At the end of the input it prints a report as JSON.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const writers, writesPerStep, patience = 12, 300, 30 * time.Second

var (
	ctx                    = context.Background()
	client                 *etcd.Client
	guard                  sync.Mutex
	errors, faults         = []string{}, []string{}
	acknowledged           sync.Map
	serial, writes, inside atomic.Int64
	isOver                 atomic.Bool
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// An error is a call that failed. A fault is a broken promise.
func note(list *[]string, words ...any) {
	guard.Lock()
	defer guard.Unlock()
	*list = append(*list, fmt.Sprint(words...))
}

func succeeds(what string, call func(context.Context) error) bool {
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := call(limited)
	if err != nil {
		note(&errors, what, ": ", err)
	}
	return err == nil
}

func write(ctx context.Context) error {
	key := fmt.Sprint("order/", serial.Add(1))
	_, err := client.Put(ctx, key, key)
	if err == nil {
		acknowledged.Store(key, true)
		writes.Add(1)
	}
	return err
}

func mutex(name string) *concurrency.Mutex {
	return concurrency.NewMutex(must(concurrency.NewSession(client)), name)
}

func takeTurns() {
	for own := mutex("turns"); !isOver.Load(); {
		if succeeds("lock", own.Lock) {
			if inside.Add(1) > 1 {
				note(&faults, "a lock has two holders")
			}
			time.Sleep(5 * time.Millisecond)
			inside.Add(-1)
			for !succeeds("unlock", own.Unlock) {
			}
		}
	}
}

// Each key below the prefix is written once, and the key "end" is the last.
func follow(prefix string, messages etcd.WatchChan) {
	var events, last int64
	for message := range messages {
		for _, event := range message.Events {
			if event.Kv.ModRevision <= last || event.Kv.Version != 1 {
				note(&faults, "an event or a write came twice: ", event)
			}
			events, last = events+1, event.Kv.ModRevision
			if string(event.Kv.Key) == prefix+"end" {
				if must(client.Get(ctx, prefix, etcd.WithPrefix(), etcd.WithCountOnly())).Count != events {
					note(&faults, "the watch of ", prefix, " missed events")
				}
				return
			}
		}
	}
	note(&faults, "the watch of ", prefix, " ended")
}

// The client resumes a watch "from now" at the revision of its creation, so the put just before may come as an event.
func followSetting(messages etcd.WatchChan) {
	for message := range messages {
		for _, event := range message.Events {
			if string(event.Kv.Value) == "last" {
				return
			}
		}
	}
	note(&faults, "the watch of the setting ended")
}

func writeBallast() {
	for range 4 * must(strconv.Atoi(os.Args[1])) {
		must(client.Put(ctx, "ballast", strings.Repeat("x", 250_000)))
	}
}

func main() {
	client = must(etcd.New(etcd.Config{Endpoints: os.Args[2:]}))
	var working, waiting sync.WaitGroup
	lease := must(client.Grant(ctx, 15)).ID
	must(client.Put(ctx, "alive", "", etcd.WithLease(lease)))
	renewals := must(client.KeepAlive(ctx, lease))
	go func() {
		for range renewals {
		}
		note(&faults, "the renewals ended")
	}()
	for _, prefix := range []string{"order/", "quiet/"} {
		messages := client.Watch(ctx, prefix, etcd.WithPrefix())
		waiting.Go(func() { follow(prefix, messages) })
	}
	must(client.Put(ctx, "setting", "first"))
	must(client.Put(ctx, "setting", "second"))
	settings := client.Watch(ctx, "setting")
	waiting.Go(func() { followSetting(settings) })
	holder, heir := mutex("throne"), mutex("throne")
	succeeds("lock", holder.Lock)
	waiting.Go(func() {
		if err := heir.Lock(ctx); err != nil || !isOver.Load() {
			note(&faults, "the wait for a lock ended: ", err)
		}
	})
	writeBallast()
	for range writers {
		working.Go(func() {
			for !isOver.Load() {
				succeeds("put", write)
			}
		})
	}
	working.Go(takeTurns)
	working.Go(takeTurns)

	for input := bufio.NewScanner(os.Stdin); input.Scan(); fmt.Println("worked") {
		if input.Text() == "ballast" {
			writeBallast()
		}
		for enough := writes.Load() + writesPerStep; writes.Load() < enough; {
			time.Sleep(10 * time.Millisecond)
		}
	}

	isOver.Store(true)
	working.Wait()
	succeeds("unlock", holder.Unlock)
	must(client.Txn(ctx).Then(etcd.OpPut("order/end", ""), etcd.OpPut("quiet/end", "")).Commit())
	must(client.Put(ctx, "setting", "last"))
	waiting.Wait()
	acknowledged.Store("alive", true)
	for _, record := range must(client.Get(ctx, "", etcd.WithPrefix(), etcd.WithKeysOnly())).Kvs {
		acknowledged.Delete(string(record.Key))
	}
	for key := range acknowledged.Range {
		note(&faults, "a key is lost: ", key)
	}
	fmt.Println(string(must(json.Marshal(map[string]any{"errors": errors, "faults": faults, "writes": writes.Load()}))))
}
