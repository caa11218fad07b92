// The load of benchmarks/raft_grpc.py: one client of etcd, many callers, and a deadline on every call.
// It checks each answer, and prints the number of calls and their seconds.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const pageKeys = 100
const patience = 30 * time.Second

var (
	endpoints = flag.String("endpoints", "", "addresses with commas between")
	work      = flag.String("work", "put", "fill, put, read, page or update")
	callers   = flag.Int("callers", 64, "calls at once")
	watchers  = flag.Int("watchers", 0, "clients that must get the event of every put")
	keys      = flag.Int("keys", 10000, "the keys that fill writes, and that read and page choose from")
	seconds   = flag.Float64("seconds", 1, "how long the callers go on")
	value     = strings.Repeat("x", 256)
	prefix    = fmt.Sprintf("new/%x/", time.Now().UnixMicro())
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func expect(isRight bool) {
	if !isRight {
		log.Fatalf("%s got a wrong answer", *work)
	}
}

func filled(number int) string { return fmt.Sprintf("filled/%08d", number) }

// connect returns a client that has had an answer, and the store's revision.
func connect() (*etcd.Client, int64) {
	client := must(etcd.New(etcd.Config{Endpoints: strings.Split(*endpoints, ",")}))
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return client, must(client.Get(ctx, prefix)).Header.Revision
}

// call makes one call. `modified` is the revision of the caller's own key.
func call(client *etcd.Client, caller, serial int, modified *int64) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	switch *work {
	case "fill":
		must(client.Put(ctx, filled(serial%*keys), value))
	case "put":
		must(client.Put(ctx, fmt.Sprintf("%s%08d", prefix, serial), value))
	case "read":
		key := filled(rand.Intn(*keys))
		found := must(client.Get(ctx, key)).Kvs
		expect(len(found) == 1 && string(found[0].Key) == key && string(found[0].Value) == value)
	case "page":
		first := rand.Intn(*keys - pageKeys)
		found := must(client.Get(ctx, filled(first), etcd.WithRange(filled(first+pageKeys)))).Kvs
		expect(len(found) == pageKeys && string(found[0].Key) == filled(first) && string(found[0].Value) == value)
	case "update":
		// Kubernetes updates an object in this way.
		key := fmt.Sprint(prefix, caller)
		unchanged := etcd.Compare(etcd.ModRevision(key), "=", *modified)
		answer := must(client.Txn(ctx).If(unchanged).Then(etcd.OpPut(key, value)).Else(etcd.OpGet(key)).Commit())
		expect(answer.Succeeded)
		*modified = answer.Header.Revision
	default:
		log.Fatalf("no work is called %q", *work)
	}
}

// watch counts the events of a new client, which must come in order and without a gap.
func watch(events *atomic.Int64) {
	client, revision := connect()
	messages := client.Watch(context.Background(), prefix, etcd.WithPrefix(), etcd.WithCreatedNotify())
	expect((<-messages).Created)
	go func() {
		for message := range messages {
			for _, event := range must(message.Events, message.Err()) {
				revision++
				expect(event.Kv.ModRevision == revision)
			}
			events.Add(int64(len(message.Events)))
		}
	}()
}

func main() {
	flag.Parse()
	var calls, events atomic.Int64
	var running sync.WaitGroup
	client, _ := connect()
	for range *watchers {
		watch(&events)
	}
	began := time.Now()
	for caller := range *callers {
		running.Go(func() {
			var modified int64
			for time.Since(began).Seconds() < *seconds || (*work == "fill" && int(calls.Load()) < *keys) {
				call(client, caller, int(calls.Add(1)), &modified)
			}
		})
	}
	running.Wait()
	for ended := time.Now(); events.Load() < calls.Load()*int64(*watchers); time.Sleep(time.Millisecond) {
		expect(time.Since(ended) < patience)
	}
	fmt.Println(calls.Load(), time.Since(began).Seconds())
}
