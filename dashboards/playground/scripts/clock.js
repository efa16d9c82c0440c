// The time that is shown: it runs, slows down for the moments of the story, and stops at each to
// let the reader read.

import { START_MS } from "./play.js";

const WATCH_S = 10; // Time to watch a play without a story, unless MS_PER_S_MAX makes it longer.
const MS_PER_S_MAX = 50;
const MS_PER_S_SLOW = 2; // Near a moment: messages can be followed by eye.
const NEAR_MS = 2;
const READING_MS = 900; // To read a moment, and for each of its characters:
const READING_MS_PER_CHARACTER = 16;

export class Clock {
    // `onTick` is called whenever the time or its state changes.
    constructor(onTick) {
        this.onTick = onTick;
        this.time = START_MS;
        this.isPlaying = false;
        this.isWaiting = false; // For the rest of a play.
        this.readUntil = 0;
        this.stopAt = null;
        this.show([], 0);
    }

    // Use the moments and the duration of these plays.
    show(plays, duration) {
        this.plays = plays;
        this.duration = duration;
        this.moments = plays.flatMap((play) => play.story).sort(([one], [other]) => one - other);
        this.time = Math.min(this.time, duration);
    }

    tick(before, now) {
        if (!this.isPlaying || this.isWaiting || !this.plays.length || now < this.readUntil) {
            return;
        }
        const { time } = this;
        const next = time + ((now - before) / 1000) * this.msPerS();
        const passed = this.moments.filter(([at]) => time < at && at <= next);
        if (passed.length) {
            const characters = passed.reduce((sum, [, text]) => sum + text.length, 0);
            this.time = passed[0][0];
            this.readUntil = now + READING_MS + READING_MS_PER_CHARACTER * characters;
        } else {
            this.time = next;
        }
        if (this.time >= (this.stopAt ?? this.duration)) {
            this.pause(this.stopAt ?? this.duration);
        } else {
            this.onTick();
        }
    }

    msPerS() {
        const usual = Math.min(MS_PER_S_MAX, (this.duration - START_MS) / WATCH_S);
        const isNear = this.moments.some(([at]) => Math.abs(at - this.time) < NEAR_MS && at > START_MS);
        return isNear ? Math.min(usual, MS_PER_S_SLOW) : usual;
    }

    toggle() {
        if (this.isPlaying) {
            this.pause();
        } else if (this.plays.length) {
            this.run(this.time >= this.duration ? START_MS : this.time);
        }
    }

    // Run from a time on, until the end or until `stopAt`.
    run(time = this.time, stopAt = null) {
        Object.assign(this, { time, stopAt, isPlaying: true, readUntil: 0 });
        this.onTick();
    }

    pause(time = this.time) {
        Object.assign(this, { time, stopAt: null, isPlaying: false });
        this.onTick();
    }

    // Go to the next or previous time at which a message is half way.
    step(direction) {
        const middles = this.plays.flatMap((play) =>
            play.messages.filter((message) => message.isNotable).map((message) => message.middle),
        );
        const passed = middles.filter((at) => direction * (at - this.time) > 0.01);
        if (!passed.length && direction > 0 && this.isWaiting) {
            return;
        }
        const [nearest, end] = direction > 0 ? [Math.min, this.duration] : [Math.max, START_MS];
        this.pause(passed.reduce((one, other) => nearest(one, other), end));
    }

    // Play up to the next moment of the story, or go back to the one before.
    skip(direction) {
        const times = this.moments.map(([at]) => at);
        if (!this.plays.length) {
            return;
        } else if (direction > 0) {
            this.run(this.time, times.find((at) => at > this.time + 0.01) ?? this.duration);
        } else {
            this.pause(times.findLast((at) => at < this.time - 0.01) ?? START_MS);
        }
    }
}
