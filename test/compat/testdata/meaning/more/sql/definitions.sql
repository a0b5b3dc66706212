create table member (id int primary key, name text, tags jsonb, left_at timestamptz, author text default current_user);
create unique index on member (name) where left_at is null;
create unique index on member (regexp_replace(name, '\mthe\M', ''));
create unique index on member ((tags ->> 0));
create function shout(name text) returns text language plpgsql as $$
begin
  for i in 1..2 loop name := name || '!'; end loop; -- twice
  return name;
end $$;
create function stamp() returns trigger language plpgsql as $$
begin
  if new.tags is null then new.tags := to_jsonb(array [shout(new.name)]); end if;
  return new;
end $$;
create trigger stamp before insert on member for each row execute function stamp();
create view present as select /* a /* b */ c */ id, shout(name) from member where left_at is null;
insert into member values (1, 'Ann') on conflict do nothing;
insert into member values (2, 'Ann') on conflict (name) where left_at is null do nothing;
insert into member values (3, 'Ann') on conflict (regexp_replace(name, '\mthe\M', '')) do nothing;
insert into member values (4, 'Ann') on conflict ((tags ->> 0)) do nothing;
select count(*) from member where author = current_user;
create function one() returns int language plpgsql as $$ begin /* dir/*.txt */ return 1; end $$;
select one();
