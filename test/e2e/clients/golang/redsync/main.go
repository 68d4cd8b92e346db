// Command redsync exercises github.com/go-redsync/redsync, with three databases of one
// server as its three masters. Usage: redsync URL.
package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	goredis9 "github.com/redis/go-redis/v9"

	"applications/rig"
)

var locks = masters(rig.URL())

func masters(url string) *redsync.Redsync {
	var pools []redis.Pool
	for db := range 3 {
		options, err := goredis9.ParseURL(url)
		if err != nil {
			panic(err)
		}
		options.DB = db
		pools = append(pools, goredis.NewPool(goredis9.NewClient(options)))
	}
	return redsync.New(pools...)
}

func password() error { return rig.Says(masters(rig.Strange()).NewMutex("a").TryLock(), "NOAUTH") }

func mutexes() error {
	first, second := locks.NewMutex("a"), locks.NewMutex("a")
	if err := first.TryLock(); err != nil {
		return err
	}
	if err := second.TryLock(); err == nil {
		return errors.New("locked twice")
	}
	extended, err := first.Extend()
	released, err2 := first.Unlock()
	return errors.Join(rig.Equal("Extend", extended, err, true), rig.Equal("Unlock", released, err2, true),
		second.TryLock(),
		unlock(second))
}

func unlock(m *redsync.Mutex) error {
	released, err := m.Unlock()
	return rig.Equal("Unlock", released, err, true)
}

func expiry() error {
	first, second := locks.NewMutex("b", redsync.WithExpiry(200*time.Millisecond)), locks.NewMutex("b")
	if err := errors.Join(first.Lock(), second.LockContext(context.Background())); err != nil {
		return err
	}
	if released, _ := first.Unlock(); released {
		return errors.New("a lock that has gone is released")
	}
	return unlock(second)
}

func exclusion() error {
	var workers sync.WaitGroup
	counter, failures := 0, make(chan error, 4)
	for range 4 {
		workers.Go(func() {
			for range 10 {
				m := locks.NewMutex("counter", redsync.WithTries(1000), redsync.WithRetryDelay(5*time.Millisecond))
				if err := m.Lock(); err != nil {
					failures <- err
					return
				}
				counter++
				if err := unlock(m); err != nil {
					failures <- err
					return
				}
			}
		})
	}
	workers.Wait()
	close(failures)
	return rig.Equal("counter", counter, <-failures, 40)
}

// after holds a lock while fault comes.
func after(fault string) error {
	held := locks.NewMutex("c", redsync.WithExpiry(time.Minute))
	if err := errors.Join(held.TryLock(), rig.Ask(fault)); err != nil {
		return err
	}
	if err := locks.NewMutex("c").TryLock(); err == nil {
		return errors.New("the lock is lost")
	}
	return unlock(held)
}

func full() error {
	m := locks.NewMutex("d")
	return errors.Join(rig.Ask("full"), rig.Says(m.TryLock(), "OOM"), rig.Ask("room"), m.TryLock(), unlock(m))
}

func main() {
	rig.Check("password", password)
	rig.Check("locks", mutexes)
	rig.Check("expiry", expiry)
	rig.Check("exclusion", exclusion)
	rig.Check("cut", func() error { return after("cut") })
	rig.Check("restart", func() error { return after("restart") })
	rig.Check("full", full)
}
