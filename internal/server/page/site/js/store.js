export class Store {
    source;
    at = 0;
    playing = false;
    held = false;
    programs = true;
    pace = 700;
    notice = "";
    story;
    watchers = [];
    last = Promise.resolve();
    stops = 0;
    get frame() {
        return this.source?.frames[this.at];
    }
    get end() {
        return (this.source?.frames.length ?? 1) - 1;
    }
    get address() {
        return this.story?.name ? `${this.story.name}@${this.at}` : this.source?.address?.(this.at);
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
        this.stop();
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
        this.stop();
        this.move(at);
    }
    stop() {
        this.playing = false;
        this.stops++;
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
        const stops = this.stops;
        let grown = false;
        await this.alone(async () => {
            grown = (await source.grow?.(this.programs)) ?? false;
            if (grown && this.source === source) {
                this.depart(source.frames.length - 2);
            }
            if (stops !== this.stops || this.held) {
                this.changed();
            }
            else if (grown) {
                this.move(this.at + 1);
            }
            else if (!this.notice) {
                this.tell(this.whyEnded());
            }
        });
        return grown;
    }
    whyEnded() {
        if (this.source?.kind === "recording") {
            return "The recording ends here.";
        }
        if (!this.frame?.verdict.ok) {
            return "A rule is broken, and the run ends here. Go back to see how it came to that.";
        }
        return `Nothing more happens by itself. ${this.frame.advice ?? ""}`;
    }
    depart(after) {
        this.story = this.story && after >= this.story.about ? { ...this.story, name: undefined } : undefined;
    }
    async act(choose) {
        const source = this.source;
        if (!source?.act) {
            return;
        }
        await this.alone(async () => {
            const step = this.source === source ? choose() : undefined;
            if (step === undefined) {
                return;
            }
            await source.act?.(this.at, step);
            if (this.source !== source) {
                return;
            }
            this.depart(this.at);
            if (source.kind !== "live") {
                this.move(this.at + 1);
            }
        });
    }
    alone(work) {
        this.last = this.last.then(work).catch((e) => {
            this.stop();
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
        const stops = this.stops;
        while (stops === this.stops) {
            const begun = performance.now();
            const goesOn = this.held || (await this.step());
            if (!goesOn && stops === this.stops) {
                this.pause();
            }
            await new Promise((resume) => setTimeout(resume, Math.max(0, this.pace - (performance.now() - begun))));
        }
    }
    pause() {
        if (this.playing) {
            this.stop();
            this.changed();
        }
    }
}
