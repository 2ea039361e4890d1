// etcd.go - the load of "dkvctl bench" for etcd, by etcd's own client: the same flags, keys, values and figures.
//
// One connection a client, clients spread over the endpoints, each with one request at a time. With -rate
// requests are due at fixed times and latency counts from then. scripts/bench builds it with the packages of Debian.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	endpoints   = flag.String("e", "127.0.0.1:2379", "endpoints, with commas between")
	op          = flag.String("op", "put", "put or get")
	clients     = flag.Int("clients", 64, "requests in flight")
	connections = flag.Int("connections", 0, "shared by them; 0: one each")
	seconds     = flag.Int("seconds", 5, "how long; 0: only fill")
	valueSize   = flag.Int("value-size", 256, "bytes of a value")
	keys        = flag.Int("keys", 100000, "different keys")
	rate        = flag.Int("rate", 0, "requests a second that are due; 0: as fast as answers come")
	fill        = flag.Bool("fill", false, "write all keys first")
	stale       = flag.Bool("stale", false, "gets take what the node has")
)

const lateAfter = time.Millisecond

// What one client saw.
type tally struct {
	latencies []time.Duration
	ops       int // answered in time
	late      int
	errors    int
	notFound  int
	failure   error
}

type load struct {
	kv     []*clientv3.Client
	values string // random bytes that values are cut from
	puts   int64
	begin  time.Time
	end    time.Time
	due    chan time.Time // at a fixed rate: what waits for a client
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "etcd load:", err)
	os.Exit(1)
}

func connect() []*clientv3.Client {
	n := *connections
	if n == 0 {
		n = *clients
	}
	all := strings.Split(*endpoints, ",")
	out := make([]*clientv3.Client, n)
	for i := range out {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{all[i%len(all)]}, DialTimeout: 5 * time.Second})
		if err != nil {
			fail(err)
		}
		if _, err := c.Get(context.Background(), "greeting"); err != nil { // so that connecting is not measured
			fail(err)
		}
		out[i] = c
	}
	return out
}

func key(n int) string { return fmt.Sprintf("bench/%010d", n) }

// By splitmix64, as src/base/rng.h.
func randomBytes(n int) string {
	out := make([]byte, n)
	for i, state := 0, uint64(0); i < n; i += 8 {
		state += 0x9E3779B97F4A7C15
		z := (state ^ state>>30) * 0xBF58476D1CE4E5B9
		z = (z ^ z>>27) * 0x94D049BB133111EB
		binary.LittleEndian.PutUint64(out[i:], z^z>>31)
	}
	return string(out)
}

func (l *load) value() string {
	size := *valueSize
	if size == 0 {
		return ""
	}
	at := int(atomic.AddInt64(&l.puts, 1)-1) % (len(l.values) / size) * size
	return l.values[at : at+size]
}

// etcd refuses writes while it is far behind with applying those it has.
func putUntilTaken(c *clientv3.Client, k, value string) {
	_, err := c.Put(context.Background(), k, value)
	for err != nil && strings.Contains(err.Error(), "too many requests") {
		time.Sleep(50 * time.Millisecond)
		_, err = c.Put(context.Background(), k, value)
	}
	if err != nil {
		fail(err)
	}
}

// All keys, in order, with many more requests in flight than are measured.
func (l *load) fill() time.Duration {
	var next int64 = -1
	var all sync.WaitGroup
	begin := time.Now()
	for i := 0; i < 2048; i++ {
		all.Add(1)
		go func(c *clientv3.Client) {
			defer all.Done()
			for n := atomic.AddInt64(&next, 1); n < int64(*keys); n = atomic.AddInt64(&next, 1) {
				putUntilTaken(c, key(int(n)), l.value())
			}
		}(l.kv[i%len(l.kv)])
	}
	all.Wait()
	return time.Since(begin)
}

func (l *load) ask(ctx context.Context, c *clientv3.Client, random *rand.Rand, due time.Time, t *tally) time.Time {
	var err error
	k := key(random.Intn(*keys))
	if *op == "put" {
		_, err = c.Put(ctx, k, l.value())
	} else {
		var got *clientv3.GetResponse
		if *stale {
			got, err = c.Get(ctx, k, clientv3.WithSerializable())
		} else {
			got, err = c.Get(ctx, k)
		}
		if err == nil && len(got.Kvs) == 0 {
			t.notFound++
		}
	}
	now := time.Now()
	if err != nil {
		t.errors++
		t.failure = err
		return now
	}
	t.latencies = append(t.latencies, now.Sub(due))
	if now.Before(l.end) {
		t.ops++
	}
	return now
}

func (l *load) client(i int, t *tally) {
	ctx, cancel := context.WithDeadline(context.Background(), l.end.Add(5*time.Second))
	defer cancel()
	c := l.kv[i%len(l.kv)]
	random := rand.New(rand.NewSource(time.Now().UnixNano() + int64(i))) // other keys in each run, as dkvctl bench
	if *rate == 0 {
		for now := time.Now(); now.Before(l.end); {
			now = l.ask(ctx, c, random, now, t)
		}
		return
	}
	for due := range l.due {
		now := time.Now()
		if !now.Before(l.end) {
			l.due <- due // not sent any more: counted by who closes the channel
			return
		}
		if now.Sub(due) > lateAfter {
			t.late++
		}
		l.ask(ctx, c, random, due, t)
	}
}

// The sleep of the runtime is a millisecond too long; that of the system is not.
func (l *load) pace() {
	for i := 0; i < *rate**seconds; i++ {
		due := l.begin.Add(time.Duration(int64(i) * int64(time.Second) / int64(*rate)))
		if wait := time.Until(due); wait > 0 {
			t := syscall.NsecToTimespec(int64(wait))
			syscall.Nanosleep(&t, nil)
		}
		l.due <- due
	}
}

func (l *load) measure() (tally, int) {
	tallies := make([]tally, *clients)
	var all sync.WaitGroup
	l.begin = time.Now()
	l.end = l.begin.Add(time.Duration(*seconds) * time.Second)
	l.due = make(chan time.Time, *rate**seconds+*clients)
	for i := range tallies {
		all.Add(1)
		go func(i int) {
			defer all.Done()
			l.client(i, &tallies[i])
		}(i)
	}
	if *rate > 0 {
		l.pace()
		time.Sleep(time.Until(l.end))
		for i := 0; i < *clients; i++ {
			l.due <- l.end // wakes those that wait
		}
	}
	all.Wait()
	var sum tally
	for _, t := range tallies {
		sum.latencies = append(sum.latencies, t.latencies...)
		sum.ops += t.ops
		sum.late += t.late
		sum.errors += t.errors
		sum.notFound += t.notFound
		if t.failure != nil {
			sum.failure = t.failure
		}
	}
	unsent := 0
	for len(l.due) > 0 {
		if due := <-l.due; due.Before(l.end) {
			unsent++
			sum.latencies = append(sum.latencies, l.end.Sub(due))
		}
	}
	return sum, unsent
}

func percentile(sorted []time.Duration, share float64) int64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[int(share*float64(len(sorted)-1))].Microseconds()
}

func main() {
	flag.Parse()
	l := load{kv: connect(), values: randomBytes(16 << 20)}
	out := map[string]interface{}{
		"op": *op, "protocol": "etcd", "clients": *clients, "connections": len(l.kv), "seconds": *seconds,
		"value_bytes": *valueSize, "keys": *keys,
	}
	if *fill {
		out["fill_ms"] = l.fill().Milliseconds()
	}
	if *seconds > 0 {
		sum, unsent := l.measure()
		sort.Slice(sum.latencies, func(i, j int) bool { return sum.latencies[i] < sum.latencies[j] })
		out["operations"] = sum.ops
		out["ops_per_second"] = sum.ops / *seconds
		out["p50_us"] = percentile(sum.latencies, 0.5)
		out["p90_us"] = percentile(sum.latencies, 0.9)
		out["p99_us"] = percentile(sum.latencies, 0.99)
		out["p999_us"] = percentile(sum.latencies, 0.999)
		out["max_us"] = percentile(sum.latencies, 1)
		out["rate"], out["late"], out["unsent"] = *rate, sum.late, unsent
		out["errors"], out["not_found"] = sum.errors, sum.notFound
		if sum.failure != nil {
			fmt.Fprintln(os.Stderr, "etcd load: of the requests that failed one said:", sum.failure)
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(out); err != nil {
		fail(err)
	}
}
