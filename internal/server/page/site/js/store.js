export class Store {
    source;
    at = 0;
    playing = false;
    programs = true;
    pace = 700;
    notice = "";
    story;
    watchers = [];
    last = Promise.resolve();
    get frame() {
        return this.source?.frames[this.at];
    }
    get end() {
        return (this.source?.frames.length ?? 1) - 1;
    }
    watch(watcher) {
        this.watchers.push(watcher);
    }
    changed() {
        for (const w of this.watchers) {
            w(this);
        }
    }
    show(source, at, notice = "", story) {
        this.playing = false;
        this.source = source;
        this.at = Math.max(0, Math.min(at, source.frames.length - 1));
        this.notice = notice;
        this.story = story;
        this.changed();
    }
    follow() {
        this.at = this.end;
        this.changed();
    }
    go(at) {
        this.playing = false;
        this.move(at);
    }
    move(at) {
        this.at = Math.max(0, Math.min(at, this.end));
        this.notice = "";
        this.changed();
    }
    async step() {
        const source = this.source;
        if (!source) {
            return false;
        }
        if (this.at < this.end) {
            this.move(this.at + 1);
            return true;
        }
        let grown = false;
        await this.alone(async () => {
            grown = (await source.grow?.(this.programs)) ?? false;
        });
        if (grown && this.source === source) {
            this.move(this.at + 1);
        }
        else if (!grown && !this.notice) {
            this.tell(this.whyEnded());
        }
        return grown;
    }
    whyEnded() {
        if (this.source?.kind === "recording") {
            return "The recording ends here.";
        }
        if (!this.frame?.verdict.ok) {
            return "A rule is broken, and the run ends here. Go back to see how it came to that.";
        }
        return "Nothing more happens by itself. Ask for the lock at a peer.";
    }
    async act(step) {
        const source = this.source;
        if (!source?.act) {
            return;
        }
        await this.alone(async () => {
            await source.act?.(this.at, step);
            this.story = undefined;
            if (source.kind !== "live") {
                this.move(this.at + 1);
            }
        });
    }
    alone(work) {
        this.last = this.last.then(work).catch((e) => {
            this.playing = false;
            this.tell(e instanceof Error ? e.message : String(e));
        });
        return this.last;
    }
    tell(notice) {
        this.notice = notice;
        this.changed();
    }
    async play() {
        if (this.playing) {
            return;
        }
        this.playing = true;
        this.changed();
        while (this.playing) {
            const begun = performance.now();
            if (!(await this.step())) {
                break;
            }
            await new Promise((resume) => setTimeout(resume, Math.max(0, this.pace - (performance.now() - begun))));
        }
        this.pause();
    }
    pause() {
        if (this.playing) {
            this.playing = false;
            this.changed();
        }
    }
}
