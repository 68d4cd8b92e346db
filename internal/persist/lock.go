package persist

import (
	"fmt"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// lockTimeout is how long a start waits for the lock of the AOF. The previous server may
// have closed its sockets and still be syncing.
const lockTimeout = time.Second

// aofLocks holds the lock of an AOF for as long as anything in this server may change its
// files: the writer, a rewrite, or both. There can be two, because dir may change during a
// rewrite. It is ready for use when zero, and safe for concurrent use.
type aofLocks struct {
	mu   sync.Mutex
	held map[string]*aofLock // by directory
}

type aofLock struct {
	users  int
	unlock func()
}

// lockRetry is the pause between attempts to take a lock that another process holds.
const lockRetry = 10 * time.Millisecond

// acquire creates the directory of the AOF and locks it until release is called. It waits
// for another server for up to patience. It logs its error.
func (l *aofLocks) acquire(cfg aof.Config, patience time.Duration) (release func(), err error) {
	if err := cfg.MakeDir(); err != nil {
		return nil, err
	}
	for ; !l.join(cfg); patience -= lockRetry {
		if patience <= 0 {
			cfg.Logf(logs.Warning, "Another server is using the AOF %s in %s and holds its lock. "+
				"Stop that server, or give this one its own dir, appenddirname or appendfilename.", cfg.Name, cfg.Dir)
			return nil, fmt.Errorf("%s: %w", cfg.Dir, vfs.ErrLocked)
		}
		clock.Sleep(lockRetry)
	}
	return func() { l.leave(cfg.Dir) }, nil
}

func (l *aofLocks) join(cfg aof.Config) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[cfg.Dir] == nil {
		unlock, ok := cfg.Lock()
		if !ok {
			return false
		}
		if l.held == nil {
			l.held = map[string]*aofLock{}
		}
		l.held[cfg.Dir] = &aofLock{unlock: unlock}
	}
	l.held[cfg.Dir].users++
	return true
}

func (l *aofLocks) leave(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lock := l.held[dir]
	lock.users--
	if lock.users == 0 {
		lock.unlock()
		delete(l.held, dir)
	}
}
