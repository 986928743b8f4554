INSERT INTO history VALUES ('1.2', 'an equally long way');
